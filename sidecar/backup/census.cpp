#include "sidecar/backup/census.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

std::uint64_t less_by(std::uint64_t number, std::uint64_t amount) {
    return number - std::min(number, amount);
}

}  // namespace

std::optional<OwnCount> own_count_of(const MapFields& item) {
    const auto messages = item.optional_count("messages");
    if (!messages) {
        return std::nullopt;
    }
    const auto persistent = std::min(*messages, item.count("persistent"));
    return OwnCount{item.count("process"), item.count("arrivals"), persistent,
                    *messages - persistent, item.optional_count("run")};
}

OwnCount held_throughout(const OwnCount& before, const OwnCount& after) {
    if (before.process != after.process || after.arrivals < before.arrivals) {
        return {};
    }
    const auto arrived = after.arrivals - before.arrivals;
    const auto departed =
        less_by(before.persistent + before.transient + arrived, after.persistent + after.transient);
    // Either all departures were old messages of this kind, or all arrivals are of this kind.
    const auto held = [&](std::uint64_t first, std::uint64_t last) {
        return std::clamp(less_by(last, arrived), less_by(first, departed), first);
    };
    return {.persistent = held(before.persistent, after.persistent),
            .transient = held(before.transient, after.transient)};
}

Census take_census(Broker& broker, CensusMode mode, std::chrono::milliseconds timeout) {
    Census census;
    std::set<std::string> unflushed_stores;  // these items precede the queues
    const auto add = [&](const erlang::Map& map) {
        const MapFields item("census", map);
        if (const auto dead_lettered = item.optional_count("dead_lettered")) {
            census.dead_lettered = *dead_lettered;
        } else if (item.find("unflushed_store")) {
            unflushed_stores.insert(item.text("unflushed_store"));
        } else if (!item.find("state") || item.text("state") == "no_answer") {
            QueueName name{item.text("vhost"), item.text("name")};
            const bool classic = item.atom("classic") == "true";
            const bool responded =
                !item.find("state") && !(classic && unflushed_stores.contains(name.vhost));
            census.queues[std::move(name)] = {classic, responded, own_count_of(item),
                                              item.atom("dead_letters") == "true"};
        }
    };
    broker.stream_maps("census_stream",
                       {{"flush", erlang::atom(mode == CensusMode::flush ? "true" : "false")},
                        {"timeout", erlang::integer(static_cast<std::uint64_t>(timeout.count()))}},
                       add);
    return census;
}

}  // namespace hot_backup
