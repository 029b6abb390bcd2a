#include "sidecar/cli/maintenance/verify_command.hpp"
#include "erlang_port/shared_port.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/priority.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/maintenance/other_repositories.hpp"
#include "sidecar/cli/maintenance/peer_verification.hpp"
#include "sidecar/cli/maintenance/verify_stored.hpp"
#include "sidecar/cli/output/annotations_output.hpp"
#include "sidecar/cli/output/origin_output.hpp"
#include "sidecar/cli/output/verdict_output.hpp"
#include "sidecar/cli/peer_options.hpp"
#include "sidecar/diagnostics/check_keys.hpp"
#include "sidecar/repository/lineage/absent_parts.hpp"
#include "sidecar/repository/maintenance/backup_verification.hpp"
#include "sidecar/storage/object/cache_control.hpp"

#include <array>
#include <optional>
#include <set>

namespace hot_backup {
namespace {

void bind_verify(CLI::App& command, VerifyArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    auto* all = command
                    .add_flag("--all", arguments.all,
                              "Verify every backup. Without --repository, also those of the other "
                              "nodes and the off-site copies.")
                    ->excludes("ID")
                    ->excludes("--at", "--tag");
    auto* boot = command
                     .add_flag("--boot", arguments.boot,
                               "Run a drill (test restore): boot an isolated broker from the "
                               "backup and compare its contents.")
                     ->excludes(all);
    auto* only_new =
        command
            .add_flag("--new", arguments.only_new,
                      "Skip data shared with the last verified backup, if that one was intact.")
            ->excludes(boot);
    add_value(
        command, "--period", "DURATION",
        [&period = arguments.reread_period](const std::string& text) {
            period = parse_duration(text, {});
        },
        "Spread the re-reading of shared data over this duration. Default: 30d in object "
        "storage; a directory is read in full once an hour.")
        ->check([](const std::string& text) {
            using namespace std::chrono_literals;
            return duration_problem(text, {0ms, 1min, 9999 * 24h, "1min to 9999d", "12h or 30d"});
        })
        ->needs(only_new);
    add_value(command, "--with", "DIR", arguments.repository.with,
              "Additional repositories that hold parts of a cluster backup. A part that is "
              "in none of them counts as corruption.");
    for (auto* option : add_sandbox(command, arguments.sandbox)) {
        option->needs(boot);
    }
    add_all_nodes(command, arguments.peers,
                  "Also have the other nodes verify their parts of a cluster backup.")
        ->excludes(boot)
        ->excludes(only_new)
        ->excludes("--with");
}

// The backup that is asked for. `latest` is the newest one that can be read, and with it all newer
// ones: it must not look as if the newest were good.
std::vector<std::string> ids_of(const Repository& repository, const std::string& text,
                                Output& output) {
    const auto chosen = find_backup(repository, {text}, BackupPurpose::read, output);
    std::vector<std::string> ids;
    for (const auto& newer : chosen.passed_over) {
        ids.push_back(newer.id);
    }
    ids.push_back(chosen.id);
    return ids;
}

OrderedJson report_parts(const std::vector<PartVerdict>& parts, Output& output) {
    constexpr std::array state_names{"whole", "damaged", "missing", "not_checked"};
    auto json = OrderedJson::array();
    for (const auto& [part, state] : parts) {
        if (state == PartVerdict::State::not_checked) {
            output.line("  not checked here: " + printable(part.node) + " in " +
                        printable(part.path) + " on host " + printable(part.host));
        }
        json.push_back({{"node", part.node},
                        {"backup", part.backup},
                        {"state", state_names.at(static_cast<std::size_t>(state))}});
    }
    return json;
}

// Leaves out the parts that were verified in other repositories. Returns whether any remain.
bool report_absent_parts(const std::string& id, std::vector<std::string> absent,
                         const std::vector<PartVerdict>& parts, OrderedJson& json, Output& output) {
    for (const auto& [part, state] : parts) {
        if (state != PartVerdict::State::not_checked) {
            std::erase(absent, part.node);
        }
    }
    if (!absent.empty()) {
        output.warning("backup " + id + " is degraded: it " +
                       printable(describe_absent_parts(absent)) +
                       ". `list` shows the complete backups");
    }
    add_absent_parts(json, absent);
    return !absent.empty();
}

enum class VerifyOutcome { intact, incomplete, corrupt };

// The first of the repositories has the backup.
VerifyOutcome verify_one(const std::vector<Repository>& repositories, const std::string& id,
                         TrustedExtents trusted, const ReportsByNode& from_peers,
                         const WorkDone& series, AbsentPartFinder& absent, Output& output) {
    const auto callbacks = [&](const std::string& node) {
        const auto phase = "verify " + id + (node.empty() ? "" : " of " + printable(node));
        return VerifyCallbacks{[phase, &series, &output](std::uint64_t done, std::uint64_t total) {
                                   output.progress_in("verify", series, phase, done, total);
                               },
                               throw_if_interrupted};
    };
    const auto verdict = verify_and_record(repositories, id, trusted, callbacks, from_peers);
    const bool whole = verdict.findings.empty();
    output.line(id + (whole ? "  intact: " : "  CORRUPT: ") + std::to_string(verdict.files) +
                " files, " + format_bytes(verdict.check.bytes) + " read and compared");
    for (const Finding& finding : verdict.findings) {
        output.line("  CORRUPT " + std::string(name_of(finding.what)) + ' ' +
                    printable(finding.name) +
                    (finding.node.empty() ? "" : " of " + printable(finding.node)) + ": " +
                    printable(finding.reason));
        output.message(to_json(id, finding));
    }
    OrderedJson json{{"backup", id},
                     {"whole", whole},
                     {"files", verdict.files},
                     {"bytes", verdict.check.bytes},
                     {"findings", verdict.findings.size()}};
    if (verdict.check.partial) {
        json["partial"] = true;
    }
    auto outcome = whole ? VerifyOutcome::intact : VerifyOutcome::corrupt;
    if (verdict.parts) {
        json["parts"] = report_parts(*verdict.parts, output);
        if (whole) {
            const auto origin = origin_in_manifest(repositories.front(), id);
            if (report_absent_parts(id, absent.find(origin), *verdict.parts, json, output)) {
                outcome = VerifyOutcome::incomplete;
            }
            if (!output.json()) {
                warn_of_missing_nodes(origin, output);
            }
        }
    }
    json["recorded"] =
        verdict.conclusive && report_recording(repositories.front(), id, CheckKind::verified,
                                               verdict.check, verdict.not_recorded, output);
    output.summary(std::move(json));
    return outcome;
}

// Verifies all of them, whatever is found on the way. One that was deleted meanwhile is none of
// them. Returns their outcomes; throws the first error that kept one from being verified,
// unless damage was found, which is worse. `peers` is null without --all-nodes.
std::multiset<VerifyOutcome> verify_all(const std::vector<Repository>& repositories,
                                        const std::vector<std::string>& ids, TrustedExtents trusted,
                                        PeerVerification* peers, Output& output) {
    std::multiset<VerifyOutcome> outcomes;
    std::optional<Error> first_error;
    AbsentPartFinder absent(repositories.front());
    for (std::size_t done = 0; const auto& id : ids) {
        const auto series = WorkDone::backups(done++, ids.size());
        try {
            const auto from_peers = peers != nullptr ? peers->verify(id) : ReportsByNode();
            outcomes.insert(
                verify_one(repositories, id, trusted, from_peers, series, absent, output));
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            if (error.code() != ErrorCode::not_found) {
                output.line(id + "  NOT VERIFIED: " + printable(error.what()));
                first_error = first_error.value_or(error);
            }
        }
    }
    if (!outcomes.contains(VerifyOutcome::corrupt) && first_error) {
        throw Error(*first_error);
    }
    return outcomes;
}

// Each member copies its own part, so the newest copy may be incomplete for some seconds.
void await_parts_on_their_way(const Repository& repository, const std::string& id) try {
    constexpr std::chrono::seconds copy_time{20};
    for (;;) {
        const auto origin = origin_in_manifest(repository, id);
        const bool is_incomplete =
            origin.is_cluster_copy_in(repository) && !origin.parts_not_here.empty();
        if (!is_incomplete || std::chrono::abs(now() - origin.instant) > copy_time) {
            return;
        }
        sleep_interruptibly(std::chrono::seconds(1));
        refresh_listing(repository.file_system(), repository.directory());
    }
} catch (const Error&) {
    throw_if_interrupted();  // the verification reports any other problem
}

ExitCode verify_command(const VerifyArguments& arguments, Output& output) {
    if (arguments.boot) {
        return drill_command(arguments, output);
    }
    std::vector<Repository> repositories;
    try {
        repositories = open_repositories(arguments.repository);
    } catch (const NoKey& error) {
        if (arguments.peers.all_nodes) {
            throw;
        }
        return verify_stored(error, output);
    }
    const auto& repository = repositories.front();
    prepare_as_peer(repository, arguments.peers,
                    arguments.all ? std::vector<std::string>() : arguments.backup.ids);
    std::optional<HeldListing> listing;
    if (arguments.only_new && !arguments.all) {
        listing.emplace(repository.file_system());
    }
    const auto ids =
        arguments.all ? repository.list() : ids_of(repository, arguments.backup.id(), output);
    const auto count = ids.size();
    if (arguments.all && !ids.empty() && !arguments.peers.expected_repository.empty()) {
        await_parts_on_their_way(repository, ids.back());
    }
    if (arguments.only_new) {
        // It follows each backup, beside the broker.
        lower_priority(10);
    }
    JustRead just_read;
    auto trusted =
        arguments.only_new ? trust_for_new(repository, arguments.reread_period) : TrustedExtents();
    trusted.is_series = count > 1;
    trusted.just_read = trusted.is_series ? &just_read : nullptr;
    PeerRepositories peers(repository, arguments.peers, output);
    PeerVerification on_peers(peers, arguments.all);
    const auto outcomes = verify_all(repositories, ids, trusted,
                                     arguments.peers.all_nodes ? &on_peers : nullptr, output);
    if (ids.empty()) {
        output.line("no backups in " + repository.directory().string());
    }

    const bool covers_broker = arguments.all && !arguments.repository.given;
    const auto failure_elsewhere =
        covers_broker ? verify_other_repositories(repository, arguments.peers, output)
                      : std::nullopt;

    const auto share = [&](VerifyOutcome outcome) {
        return std::to_string(outcomes.count(outcome)) + " of " +
               plural(count, "backup", "backups");
    };
    if (outcomes.contains(VerifyOutcome::corrupt)) {
        throw Error(
            ErrorCode::damaged,
            share(VerifyOutcome::corrupt) + " corrupt" + (count == 1 ? ": " + ids.front() : ""),
            "Create a new backup now, then check the storage that holds " +
                (arguments.peers.all_nodes ? "the corrupt parts"
                                           : repository.directory().string()) +
                ".");
    }
    check_keys(repository);
    if (failure_elsewhere) {
        throw Error(*failure_elsewhere);
    }
    peers.throw_if_failed("not verified on all nodes");
    // The schedule verifies each member's copy while the others' parts are still on their way.
    const bool is_scheduled = arguments.only_new && erlang::is_run_by_plugin();
    if (outcomes.contains(VerifyOutcome::incomplete) && !is_scheduled) {
        throw Error(
            ErrorCode::failed,
            share(VerifyOutcome::incomplete) + " not fully verified, because parts are absent",
            "If a copy is still running, repeat this afterwards. Otherwise run "
            "`rabbitmq-hot-backup check` on the nodes whose parts are absent.");
    }
    return exit_done;
}

}  // namespace

void define_verify(Commands& commands) {
    commands.add<VerifyArguments>({
        .name = "verify",
        .description = "Verify a backup against its checksums, or by a test restore (--boot).",
        .examples = "  sudo rabbitmq-hot-backup verify latest\n"
                    "  sudo rabbitmq-hot-backup verify latest --boot\n",
        .bind = bind_verify,
        .validate = validate_backup_choice,
        .traits = [](const auto& arguments) -> CommandTraits {
            return {.cache = arguments.only_new ? CacheUse::routine : CacheUse::none,
                    .node = arguments.peers.node,
                    .scratch = {ScratchUse::at_once, arguments.sandbox.scratch}};
        },
        .prepare =
            [](auto& arguments, Output& output) {
                if (!arguments.boot) {
                    resolve_criteria(arguments, output);
                }
            },
        .run = verify_command,
    });
}

}  // namespace hot_backup
