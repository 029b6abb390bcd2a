#include "sidecar/cli/maintenance/prune_command.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/time_zone.hpp"
#include "sidecar/cli/acting_node.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/confirmation.hpp"
#include "sidecar/cli/maintenance/configured_retention.hpp"
#include "sidecar/cli/node_audit.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/repository/file_reader.hpp"
#include "sidecar/repository/lineage/lineage.hpp"
#include "sidecar/repository/maintenance/prune.hpp"
#include "sidecar/repository/maintenance/removal.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/undo/log/undo_table.hpp"

#include <strings.h>
#include <algorithm>
#include <format>
#include <map>
#include <set>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

void set_time_zone(PruneArguments& prune, const std::string& zone) {
    prune.utc = ::strcasecmp(zone.c_str(), "utc") == 0;
    if (!prune.utc && ::strcasecmp(zone.c_str(), "local") != 0) {
        prune.zone = TimeZone(zone);
        prune.named_zone = zone;
    }
}

void bind_prune(CLI::App& command, PruneArguments& arguments) {
    add_repository(command, arguments.repository);
    auto& rules = arguments.rules;
    const auto add_rule = [&](const char* option, unsigned& count, const char* description) {
        add_value(command, option, "N", count, description)->check(CLI::Range(1, 1'000'000));
    };
    add_value(
        command, "--keep-within", "TIME",
        [&rules](const std::string& text) { rules.within = parse_duration(text, 0ms).value(); },
        "Keep all backups newer than this duration, such as 90min, 2h, 7d, 4w, 6mo or 1y.")
        ->check(retention_period_problem);
    add_rule("--keep-last", rules.last, "Keep the last N backups.");
    add_rule("--keep-minutely", rules.minutely,
             "Keep the newest backup of each of the last N minutes that have one.");
    add_rule("--keep-hourly", rules.hourly,
             "Keep the last N hourly backups: the newest of each hour that has one.");
    add_rule("--keep-daily", rules.daily, "Keep the last N daily backups.");
    add_rule("--keep-weekly", rules.weekly,
             "Keep the last N weekly backups. Weeks begin on Monday.");
    add_rule("--keep-monthly", rules.monthly, "Keep the last N monthly backups.");
    add_rule("--keep-yearly", rules.yearly, "Keep the last N yearly backups.");
    add_tags(command, "--keep-tag", rules.tags, "Keep all backups with this tag. Can be repeated.");
    add_value(command, "--source", "NODE", arguments.source,
              "Prune only the backups of this node or its cluster. Default: the local broker.");
    add_value(command, "--identity", "IDENTITY", arguments.identity,
              "Prune only the backups of this identity, as printed by `show`.");
    add_value(command, "--timeline", "TIMELINE", arguments.timeline,
              "Prune only the backups of this timeline, as printed by `show`.");
    add_node_state(command, arguments.node_state);
    command.add_flag("--no-keep-manual", arguments.no_keep_manual)->group("");
    command.add_flag("--frequent", arguments.is_between_copies)->group("");
    command.add_option("--confirmed", arguments.confirmed)->allow_extra_args(false)->group("");
    add_retry_lock(command, arguments.retry_lock);
    command.add_flag("-y,--yes", arguments.yes, "Do not ask for confirmation.");
    command.add_flag("--dry-run", arguments.dry_run,
                     "Show what would be deleted, without deleting anything.");
    add_value(
        command, "--time-zone", "ZONE",
        [&arguments](const std::string& zone) { set_time_zone(arguments, zone); },
        "Time zone in which days begin: local (default), UTC or a name such as Europe/Berlin.");
    auto* configured = command.add_flag(
        "--configured", arguments.configured,
        "Apply the running node's hot_backup.retention to its own backups, as its schedule does.");
    configured->excludes("--keep-within", "--keep-last", "--keep-minutely", "--keep-hourly",
                         "--keep-daily", "--keep-weekly", "--keep-monthly", "--keep-yearly",
                         "--keep-tag", "--source", "--identity", "--timeline", "--time-zone",
                         "--node-state");
    add_value(command, "-n,--node", "NODE", arguments.node.name,
              "With --configured: a node on this machine. Default: the local node.")
        ->needs(configured);
    add_connection(command, arguments.node.credentials);
}

void validate_prune(const CLI::App&, PruneArguments& arguments) {
    if (arguments.rules == RetentionRules{} && !arguments.configured) {
        throw Error(ErrorCode::usage, "prune needs a rule",
                    "Specify what to keep, such as --keep-daily 7. Nothing was deleted.");
    }
    // Rules that a person or a script passes mean what they say. Otherwise `create` in cron would
    // keep a week of backups despite `prune --keep-last 3`.
    arguments.rules.manual = arguments.node_state && !arguments.no_keep_manual;
}

std::string describe_time_zone(const PruneArguments& prune) {
    if (prune.utc) {
        return "UTC";
    }
    const auto name = prune.named_zone.empty() ? "local time" : prune.named_zone;
    const auto time = now();
    const auto minutes = prune.zone.offset_at(time) / 1min;
    return std::format("{} (now {}, UTC{:+05})", name, prune.zone.abbreviation_at(time),
                       minutes / 60 * 100 + minutes % 60);
}

std::string describe(const RetentionReasons& reasons) {
    std::string text;
    for (const auto reason : reasons) {
        std::string word(name_of(reason));
        std::replace(word.begin(), word.end(), '_', ' ');
        text += (text.empty() ? "" : ", ") + word;
    }
    return text;
}

void report(const PruneDecision& candidate, bool dry_run, Output& output) {
    const auto& backup = candidate.backup;
    std::string line = backup.id + "  ";
    if (candidate.kept()) {
        line += "keep    " + describe(candidate.reasons);
    } else {
        line += (dry_run ? "would remove  " : "remove  ") + format_bytes(candidate.pack_bytes) +
                (backup.intact == false ? ", corrupt: a newer intact backup is kept"
                                        : ": no rule keeps it");
    }
    output.line(line + (candidate.problem.empty() ? "" : ": " + printable(candidate.problem)));

    OrderedJson json{{"message_type", "decision"}, {"backup", backup.id}};
    if (backup.readable) {
        json["node"] = backup.node;
        if (!candidate.identity.empty()) {
            json["identity"] = candidate.identity;
        }
        if (candidate.timeline != initial_timeline) {
            json["timeline"] = candidate.timeline;
        }
        json["instant"] = to_text(backup.instant);
        json["pack_bytes"] = candidate.pack_bytes;
    } else {
        json["unreadable"] = candidate.problem;
    }
    json["keep"] = candidate.kept();
    json["reasons"] = OrderedJson::array();
    for (const auto reason : candidate.reasons) {
        json["reasons"].push_back(name_of(reason));
    }
    if (!candidate.kept()) {
        json["removal_reason"] = backup.intact == false ? "corrupt" : "no_rule";
    }
    output.message(json);
}

// Each source, where there are several: the rules apply to each separately.
void report_sources(const PrunePlan& plan, Output& output) {
    std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> sources;
    for (const auto& decision : plan) {
        if (decision.backup.readable) {
            auto& [all, kept] = sources
                [decision.backup.node +
                 (decision.identity.empty() ? "" : ", identity " + decision.identity) +
                 (decision.timeline == initial_timeline ? "" : ", timeline " + decision.timeline)];
            ++all;
            kept += decision.kept() ? 1U : 0U;
        }
    }
    if (sources.size() < 2) {
        return;
    }
    for (const auto& [source, counts] : sources) {
        output.line(printable(source) + ": " + std::to_string(counts.second) + " of " +
                    std::to_string(counts.first) + " kept");
    }
}

// `dry_run`: nothing is removed, or not yet.
void report_all(const PrunePlan& candidates, const PruneArguments& prune, bool dry_run,
                Output& output) {
    output.line("days, weeks, months and years begin in " + describe_time_zone(prune));
    if (prune.rules.within.count() > 0) {
        output.line("keeping every backup of the last " + spell_out(prune.rules.within));
    }
    for (const auto& candidate : candidates) {
        report(candidate, dry_run, output);
    }
    report_sources(candidates, output);
    const auto unreadable =
        std::count_if(candidates.begin(), candidates.end(),
                      [](const PruneDecision& candidate) { return !candidate.backup.readable; });
    if (unreadable > 0) {
        output.warning(plural(static_cast<std::uint64_t>(unreadable), "backup", "backups") +
                       " cannot be read and may hold data that other backups use: check with "
                       "`verify --all`, and `delete` any that you do not need");
    }
}

bool is_out_of_scope(const PruneDecision& decision) {
    return std::ranges::any_of(decision.reasons, [](RetentionReason reason) {
        return reason == RetentionReason::other_node || reason == RetentionReason::other_identity ||
               reason == RetentionReason::other_timeline;
    });
}

struct PlanSize {
    std::size_t backups = 0;
    std::ptrdiff_t out_of_scope = 0;
};

void summarize(const PlanSize& size, const PruneResult& result, const PruneArguments& prune,
               Output& output) {
    const auto kept = size.backups - result.removed.size();
    output.line(plural(result.removed.size(), "backup", "backups") +
                (prune.dry_run ? " would be removed, " : " removed, ") + std::to_string(kept) +
                " kept, " + format_bytes(result.bytes_freed) +
                (prune.dry_run ? " would be freed" : " freed"));
    OrderedJson json{{"dry_run", prune.dry_run},
                     {"time_zone", prune.utc                  ? "utc"
                                   : prune.named_zone.empty() ? "local"
                                                              : prune.named_zone},
                     {"kept", kept},
                     {"out_of_scope", size.out_of_scope},
                     {"removed", result.removed},
                     {"bytes_freed", result.bytes_freed}};
    if (prune.rules.within.count() > 0) {
        json["keep_within"] = spell_out(prune.rules.within);
    }
    if (result.cleanup_warning) {
        output.warning(*result.cleanup_warning);
        json["cleanup_warning"] = *result.cleanup_warning;
    }
    output.summary(std::move(json));
}

// Without a lock, it only prints them.
void discard_failed_backups(const Repository& repository, const std::vector<std::string>& ids,
                            const Lock* lock, Output& output) {
    Housekeeping housekeeping;
    for (const std::string& id : ids) {
        if (lock == nullptr ||
            housekeeping.attempt([&] { discard_doubtful(repository, *lock, id); })) {
            output.line(id + (lock == nullptr ? "  would remove" : "  remove") +
                        "  parts of a failed cluster backup");
            output.message({{"message_type", "discarded"}, {"backup", id}});
        }
    }
    if (const auto warning = housekeeping.warning()) {
        output.warning(*warning);
    }
}

// Shows the plan and returns the backups whose deletion the operator has confirmed. It holds no
// lock, so that a question which nobody answers delays no backup.
std::vector<std::string> ask_about(const Repository& repository, const PruneRequest& request,
                                   const PruneArguments& wanted, Output& output) {
    const auto plan = plan_prune(repository, request);
    report_all(plan, wanted, true, output);
    const auto failed = failed_in_scope(repository, plan);
    discard_failed_backups(repository, failed, nullptr, output);
    auto predicted = predict_prune(repository, plan);
    predicted.removed.append_range(failed);
    std::ranges::sort(predicted.removed);
    if (!predicted.removed.empty()) {
        confirm_deletion("Delete " + plural(predicted.removed.size(), "backup", "backups") + " (" +
                         format_bytes(predicted.bytes_freed) + ")?");
    }
    return std::move(predicted.removed);
}

// The node may have changed during the question, or the wait for the lock.
void refresh_from_node(PruneArguments& arguments, const PruneArguments& given) {
    const auto current = ask_for_retention(given).arguments;
    if (current.rules != arguments.rules || current.utc != arguments.utc ||
        current.named_zone != arguments.named_zone) {
        throw Error(ErrorCode::failed, "the node's retention has just changed",
                    "Run the command again. Nothing was deleted.");
    }
    arguments.node_state = current.node_state;
}

// One name for each broker. Lineages that share a node or cluster name are the same broker's.
std::set<std::string> brokers_of(const std::vector<BackupOrigin>& origins) {
    const auto lineages = lineages_of(origins);
    std::set<std::string> brokers;
    for (const Lineage& lineage : lineages) {
        const bool has_successor = std::ranges::any_of(lineages, [&](const Lineage& other) {
            return other.newest().position > lineage.newest().position &&
                   other.shares_name_with(lineage);
        });
        if (!has_successor) {
            brokers.insert(lineage.newest().nodes.begin()->first);
        }
    }
    return brokers;
}

// Whose backups are meant. Nothing: the options say it, or the repository has only one broker.
std::optional<NodeState> node_to_prune(const Repository& repository,
                                       const PruneArguments& arguments) {
    const bool names_scope =
        !arguments.source.empty() || !arguments.identity.empty() || !arguments.timeline.empty();
    if (arguments.node_state || names_scope) {
        return arguments.node_state;
    }
    const auto origins = read_origins(repository).readable;
    if (auto node = acting_node(repository, origins, {}); !node.node.empty()) {
        return node;
    }
    if (const auto brokers = brokers_of(origins); brokers.size() > 1) {
        throw Error(ErrorCode::usage,
                    "the repository has backups of several brokers: " +
                        printable(joined(std::vector(brokers.begin(), brokers.end()), ", ")),
                    "Select one with --source NODE. Nothing was deleted.");
    }
    return std::nullopt;
}

std::string read_undo_exclusion(const Repository& repository, const std::string& manifest) {
    FileReader reader(repository, repository.find_file(manifest, undo_table_path));
    std::string bytes;
    while (const auto piece = reader.next()) {
        bytes += *piece;
    }
    return parse_undo_table(bytes).exclude;
}

// The audit log truncates a long list, so the count comes first.
std::string describe_deletions(const PrunePlan& plan, std::vector<std::string> ids) {
    for (const auto& decision : plan) {
        if (!decision.kept()) {
            ids.push_back(decision.backup.id);
        }
    }
    return ids.empty() ? "none" : '(' + std::to_string(ids.size()) + ") " + joined(ids, " ");
}

ExitCode prune_command(const PruneArguments& given, Output& output) {
    auto arguments = given;
    if (given.configured) {
        const auto configured = ask_for_retention(given);
        configured.adopt_local_time();
        arguments = configured.arguments;
    }
    const auto repository = open_repository(arguments.repository.path);
    const auto request = [&] {
        return PruneRequest{.rules = arguments.rules,
                            .utc = arguments.utc,
                            .zone = arguments.zone,
                            .source = arguments.source,
                            .identity = arguments.identity,
                            .timeline = arguments.timeline,
                            .node = node_to_prune(repository, arguments),
                            .undo_exclusion = [&](const std::string& manifest) {
                                return read_undo_exclusion(repository, manifest);
                            }};
    };
    std::optional<std::vector<std::string>> confirmed;
    if (!arguments.confirmed.empty()) {
        confirmed = arguments.confirmed;
        std::ranges::sort(*confirmed);
    } else if (!arguments.dry_run && !arguments.yes && is_interactive(output)) {
        confirmed = ask_about(repository, request(), arguments, output);
    }
    NodeAudit audit(repository.directory(), given.node, output);
    const HeldListing listing(repository.file_system());
    const auto lock = arguments.dry_run
                          ? nullptr
                          : lock_for_writing(repository, "prune", arguments.retry_lock, output);
    if (given.configured && lock) {
        refresh_from_node(arguments, given);
    }
    auto plan = plan_prune(repository, request());
    const PlanSize size{plan.size(), std::ranges::count_if(plan, is_out_of_scope)};
    auto failed = failed_in_scope(repository, plan);
    if (confirmed) {
        const auto is_unconfirmed = [&](const std::string& id) {
            return !std::ranges::binary_search(*confirmed, id);
        };
        std::erase_if(plan,
                      [&](const PruneDecision& one) { return is_unconfirmed(one.backup.id); });
        std::erase_if(failed, is_unconfirmed);
    } else {
        report_all(plan, arguments, arguments.dry_run, output);
    }
    if (lock) {
        audit.add("prune", {{"backup", describe_deletions(plan, failed)}});
    }
    discard_failed_backups(repository, failed, lock.get(), output);
    const auto limits = arguments.is_between_copies ? between_copies : TrimLimits();
    const auto result =
        lock ? prune(repository, *lock, plan, limits) : predict_prune(repository, plan);
    for (const auto& decision : plan) {
        if (!decision.kept() && !std::ranges::binary_search(result.removed, decision.backup.id)) {
            output.warning("backup " + decision.backup.id +
                           " was kept: it has just been protected or pinned");
        }
    }
    summarize(size, result, arguments, output);
    return exit_done;
}

}  // namespace

PruneArguments parse_prune_options(const std::vector<std::string>& options) {
    PruneArguments arguments;
    CLI::App command;
    bind_prune(command, arguments);
    try {
        command.parse(std::vector<std::string>(options.rbegin(), options.rend()));
    } catch (const CLI::ParseError& error) {
        throw Error(ErrorCode::failed,
                    std::string("cannot apply the node's retention: ") + error.what(),
                    "Use the same version as the node's plugin. Nothing was deleted.");
    }
    validate_prune(command, arguments);
    return arguments;
}

void define_prune(Commands& commands) {
    commands.add<PruneArguments>({
        .name = "prune",
        .description = "Delete backups according to retention rules.",
        .examples = "  sudo rabbitmq-hot-backup prune --keep-daily 7 --keep-weekly 4 --dry-run\n"
                    "  sudo rabbitmq-hot-backup prune --configured\n",
        .bind = bind_prune,
        .validate = validate_prune,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.prints_data = arguments.dry_run,
                    .cache = CacheUse::routine,
                    .node = arguments.node};
        },
        .run = prune_command,
    });
}

}  // namespace hot_backup
