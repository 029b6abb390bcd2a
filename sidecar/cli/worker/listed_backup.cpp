#include "sidecar/cli/worker/listed_backup.hpp"

namespace hot_backup {
namespace {

UnixMilliseconds listed_time(const Json& text) {
    return std::chrono::floor<std::chrono::milliseconds>(
        parse_timestamp(text.get<std::string>()).value());
}

// The member of a member that may be absent or null.
const Json* nested_field(const Json& object, const char* outer, const char* inner) {
    const auto found = object.find(outer);
    return found != object.end() && found->contains(inner) ? &found->at(inner) : nullptr;
}

std::optional<ListedCheck> listed_check(const Json& object, const char* kind) {
    const auto* time = nested_field(object, kind, "when");
    if (time == nullptr) {
        return std::nullopt;
    }
    const auto& check = object.at(kind);
    return ListedCheck{listed_time(*time), check.at("outcome"), check.at("findings") != 0};
}

}  // namespace

ListedBackup::ListedBackup(const Json& object, std::string_view text)
    : line(text),
      id(object.at("backup")),
      tags(object.value("tags", std::vector<std::string>())),
      is_protected(object.value("protected", false)) {
    if (const auto* reason = nested_field(object, "protection", "reason")) {
        protection_reason = *reason;
    }
    if (object.contains("unreadable")) {
        return;
    }
    instant = listed_time(object.at("instant"));
    instant_text = object.at("instant");
    bytes = object.at("bytes");
    for (const auto* pause : {"stop", "cut"}) {
        if (const auto* microseconds = nested_field(object, pause, "pause_us")) {
            pause_us = microseconds->get<std::uint64_t>();
        }
    }
    if (const auto* ready = nested_field(object, "messages", "ready")) {
        messages = ready->get<std::uint64_t>() +
                   object.at("messages").at("unacknowledged").get<std::uint64_t>();
    }
    verified = listed_check(object, "verified");
    booted = listed_check(object, "booted");
    is_of_cluster = object.contains("parts");
    can_boot = object.value("bootable", true);
    if (!is_of_cluster) {
        new_bytes = object.at("new_bytes");
        return;
    }
    for (const auto& part : object.at("parts")) {
        can_boot = can_boot && part.at("state") != "missing";
        if (part.at("state") == "here") {
            new_bytes += part.value("new_bytes", std::uint64_t{0});
        }
    }
}

Json ListedBackup::to_json() const {
    auto json = Json::parse(line);
    json.erase("message_type");
    if (instant) {
        using std::chrono::floor, std::chrono::seconds;
        json["age_seconds"] = (floor<seconds>(now()) - floor<seconds>(*instant)).count();
        json["relation"] = relation;
        json["only_by_id"] = only_by_id;
    }
    return json;
}

}  // namespace hot_backup
