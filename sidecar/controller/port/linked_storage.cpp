#include "sidecar/controller/port/linked_storage.hpp"

#include "sidecar/base/timestamp.hpp"

#include <algorithm>

namespace hot_backup::controller {
namespace {

using Words = std::vector<std::string>;

// For another writer's lock, and for the deletions once the lock is held.
constexpr std::chrono::seconds lock_patience = std::chrono::hours(1);
constexpr std::chrono::minutes deletion_timeout{10};
constexpr std::chrono::hours copy_verification_timeout{24};
constexpr std::chrono::minutes brief_timeout{1};
constexpr std::chrono::hours append_timeout{1};

// Which worker serves a request: rabbit_hot_backup_idle_workers:lane().
struct Lane {
    const char* name;
    std::string location;
};

// The settings that become options.
struct StorageOptions {
    std::string repository;
    std::string own_backups;
    Words retention;
    Words copy_retention;
    Words copy_verification;
    bool is_frequent = false;
};

Task<StorageOptions> storage_options(PluginLink& link) {
    const auto fields = co_await link.require("storage_options");
    co_return StorageOptions{fields.at("repository"),        fields.at("own_backups"),
                             fields.at("retention"),         fields.at("copy_retention"),
                             fields.at("copy_verification"), fields.at("is_frequent")};
}

Task<Outcome<Json>> ask_worker(PluginLink& link, const Lane& lane, const char* request,
                               const Json& fields, Duration timeout) {
    Json order{{"lane", lane.name}, {"location", lane.location}, {"request", request}};
    order["fields"] = to_line(fields);
    order["timeout"] = timeout.count();
    return link.ask("work", std::move(order));
}

// Returns the command's summary.
Task<Outcome<Json>> run_in_worker(PluginLink& link, const Lane& lane, Words arguments,
                                  Duration timeout) {
    arguments.emplace_back("--json");
    const Json fields{{"arguments", arguments}, {"brief", true}};
    return ask_worker(link, lane, "command", fields, timeout);
}

std::string retry_lock_option() {
    return "--retry-lock=" + std::to_string(lock_patience.count());
}

Task<Outcome<std::size_t>> prune_in_worker(PluginLink& link, const Lane& lane,
                                           const StorageOptions& options, const Words& rules) {
    Words arguments{"prune", "--repository", lane.location, options.own_backups};
    arguments.push_back(retry_lock_option());
    arguments.append_range(rules);
    const auto summary =
        co_await run_in_worker(link, lane, arguments, lock_patience + deletion_timeout);
    if (!summary) {
        co_return std::unexpected(summary.error());
    }
    if (summary->contains("cleanup_warning")) {
        link.tell("log_repeated", {{"topic", "cleanup"}, {"text", summary->at("cleanup_warning")}});
    }
    co_return summary->at("removed").size();
}

Words copy_arguments(const CopyOrder& order, const StorageOptions& options) {
    Words arguments{"copy", "--to", order.destination, "--repository", options.repository};
    arguments.push_back(retry_lock_option());
    if (options.is_frequent) {
        arguments.emplace_back("--frequent");
    }
    if (order.scope == CopyOrder::Scope::one) {
        arguments.push_back(order.backup);
        return arguments;
    }
    arguments.emplace_back("--newer");
    if (order.scope == CopyOrder::Scope::upkeep) {
        arguments.emplace_back("--upkeep");
    }
    for (const auto& backup : order.unchanged) {
        arguments.push_back("--unchanged=" + backup);
    }
    return arguments;
}

}  // namespace

Task<Outcome<>> LinkedBackups::check_space() {
    co_return without_fields(co_await link_.ask("check_space"));
}

Task<Outcome<ListSummary>> LinkedBackups::list() {
    const auto reply = co_await link_.ask("list");
    co_return reply.transform([](const Json& fields) {
        ListSummary summary{{}, fields.at("last_verified"), fields.at("to_drill")};
        if (const auto start = parse_timestamp(fields.at("newest_start").get<std::string>())) {
            summary.newest_start = std::chrono::floor<std::chrono::seconds>(*start);
        }
        return summary;
    });
}

Task<bool> LinkedBackups::has_part(std::string backup, std::string node) {
    const auto parts = (co_await find(backup)).value("parts", Json::array());
    co_return std::ranges::any_of(parts, [&](const Json& part) {
        return part.at("node") == node && part.at("state") == "here";
    });
}

Task<std::string> LinkedBackups::manifest_path(std::string backup) {
    co_return (co_await find(backup)).value("manifest", "");
}

Task<Json> LinkedBackups::find(const std::string& backup) {
    const Json request{{"backup", backup}};
    co_return (co_await link_.ask("find", request)).value_or(Json::object());
}

Task<std::optional<UnverifiedPart>> LinkedBackups::unverified_part(std::string backup) {
    using Reason = UnverifiedPart::Reason;
    const Json request{{"backup", backup}};
    const auto fields = co_await link_.require("unverified_part", request);
    if (!fields.contains("node")) {
        co_return std::nullopt;
    }
    if (fields.at("reason") == "damaged") {
        co_return UnverifiedPart{fields.at("node"), Reason::corrupt};
    }
    const bool has_stopped = fields.at("reason") == "stopped";
    co_return UnverifiedPart{fields.at("node"), has_stopped ? Reason::stopped : Reason::later};
}

Task<> LinkedBackups::note(std::string backup, std::string text, WallTime time) {
    const auto options = co_await storage_options(link_);
    const Lane lane{"repository", options.repository};
    const Words arguments{"note",   backup,        "--repository",   options.repository,
                          "--when", to_text(time), "--text=" + text, options.own_backups};
    if (const auto noted = co_await run_in_worker(link_, lane, arguments, brief_timeout); !noted) {
        const auto warning =
            "cannot append to the log of backup " + backup + ": " + noted.error().text();
        link_.tell("log", {{"level", "warning"}, {"text", warning}});
    }
}

Task<Outcome<std::size_t>> LinkedBackups::prune() {
    const auto options = co_await storage_options(link_);
    if (options.retention.empty()) {
        co_return 0U;
    }
    const Lane lane{"repository", options.repository};
    const auto deleted = co_await prune_in_worker(link_, lane, options, options.retention);
    if (deleted) {
        link_.tell("pruned", {{"repository", options.repository}});
    }
    co_return deleted;
}

void LinkedBackups::invalidate_list() {
    link_.tell("invalidate_list");
}

Task<> LinkedBackups::review_list() {
    (void)co_await link_.ask("review_list");
}

Task<bool> LinkedCopies::probe(std::string destination) {
    const Json request{{"destination", destination}};
    co_return (co_await link_.require("probe", request)).at("responds") == true;
}

Task<CopyReport> LinkedCopies::copy(CopyOrder order) {
    const auto options = co_await storage_options(link_);
    const Json request{{"destination", order.destination},
                       {"arguments", copy_arguments(order, options)}};
    const auto job = co_await link_.ask("copy", request);
    if (!job) {
        co_return CopyReport{job.error()};
    }
    const auto& result = job->at("result");
    CopyReport report{std::nullopt, result.value("copied", Words()),
                      result.value("id_taken", Words()), job->at("id")};
    if (job->contains("error")) {
        report.error = error_in(job->at("error"));
    }
    co_return report;
}

// It is no job, because a scheduled backup would wait for that.
Task<Outcome<>> LinkedCopies::verify(std::string destination, std::string backup) {
    const auto options = co_await storage_options(link_);
    Words arguments{"verify", backup, "--repository", destination};
    arguments.append_range(options.copy_verification);
    const Lane lane{"verify", destination};
    const auto verified = co_await run_in_worker(link_, lane, arguments, copy_verification_timeout);
    if (verified || verified.error().code == "damaged") {
        link_.tell("copy_checked", {{"is_good", verified.has_value()}});
    }
    co_return without_fields(verified);
}

Task<Outcome<std::size_t>> LinkedCopies::prune(std::string destination) {
    const auto options = co_await storage_options(link_);
    if (options.copy_retention.empty()) {
        co_return 0U;
    }
    // A backup may have been protected or tagged during the copy, which can take hours.
    const Words update{"copy",      "--annotations-only", "--to",
                       destination, "--repository",       options.repository};
    const Lane lane{"upkeep", destination};
    if (const auto synced = co_await run_in_worker(link_, lane, update, deletion_timeout);
        !synced) {
        co_return std::unexpected(synced.error());
    }
    auto rules = options.copy_retention;
    if (options.is_frequent) {
        rules.emplace_back("--frequent");
    }
    co_await release_lease();
    co_return co_await prune_in_worker(link_, lane, options, rules);
}

Task<Outcome<Comparison>> LinkedCopies::compare(std::string parent, std::string covered,
                                                std::string backup) {
    const auto options = co_await storage_options(link_);
    const Lane lane{"repository", options.repository};
    const Json request{{"repository", options.repository},
                       {"parent", parent},
                       {"covered", covered},
                       {"backup", backup}};
    const auto reply = co_await ask_worker(link_, lane, "pending-copies", request, brief_timeout);
    co_return reply.transform([](const Json& fields) {
        return Comparison{fields.at("pending"), fields.at("unchanged"), fields.at("elsewhere")};
    });
}

Task<bool> LinkedCopies::append(std::string destination, std::string parent,
                                std::vector<std::string> backups, std::string group) {
    const auto options = co_await storage_options(link_);
    const Lane lane{"append", destination};
    const Json request{{"repository", options.repository},
                       {"destination", destination},
                       {"parent", parent},
                       {"pending", backups},
                       {"group", group}};
    const auto reply = co_await ask_worker(link_, lane, "append-copies", request, append_timeout);
    leased_ = reply.has_value() && reply->at("keeps_lease") == true ? destination : "";
    co_return reply.has_value() && reply->at("appended") == true;
}

// A lease that is not released ends soon.
Task<> LinkedCopies::release_lease() {
    const Lane lane{"append", std::exchange(leased_, {})};
    if (!lane.location.empty()) {
        const auto request = Json::object();
        (void)co_await ask_worker(link_, lane, "release-lease", request, brief_timeout);
    }
}

Task<> LinkedCopies::record_listing(std::string destination) {
    const Json request{{"destination", destination}};
    co_await link_.require("record_listing", request);
}

Task<> LinkedCopies::record_copy(std::string destination, std::string backup) {
    const Json request{{"destination", destination}, {"backup", backup}};
    co_await link_.require("record_copy", request);
}

Task<> LinkedCopies::record_appends(CopyChain chain) {
    const Json request{{"destination", chain.destination},
                       {"backup", chain.parent},
                       {"since", chain.since},
                       {"until", chain.covered}};
    co_await link_.require("record_appends", request);
}

Task<> LinkedCopies::record_failure() {
    co_await link_.require("record_failure");
}

Task<> LinkedCopies::record_copier(std::string destination, std::string node) {
    const Json request{{"destination", destination}, {"node", node}};
    co_await link_.require("record_copier", request);
}

}  // namespace hot_backup::controller
