#include "sidecar/backup/delegated_backup.hpp"

#include "erlang_port/plugin_error.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/sleep.hpp"
#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/broker/plugin_call.hpp"
#include "sidecar/repository/open.hpp"

#include <thread>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

constexpr auto job_call_timeout = 15s;
// The node's program has half a minute to accept, and as long to begin.
constexpr auto job_start_timeout = 90s;
constexpr auto job_poll_interval = 300ms;
// For another backup, or another writer of the repository.
constexpr std::chrono::milliseconds busy_timeout = 1h;
// The node logs each refusal.
constexpr auto busy_retry_interval = 5s;

// What a function of rabbit_hot_backup says after `ok`.
erlang::Term job_api_value(const erlang::NodeConnection& connection, const erlang::Term& answer) {
    const auto* tag = answer.element(0);
    const auto* value = answer.element(1);
    if (tag != nullptr && value != nullptr && tag->is_atom("ok")) {
        return *value;
    }
    if (const auto* error = value != nullptr ? value->as<erlang::Map>() : nullptr) {
        throw erlang::plugin_error(*error);
    }
    throw Error(ErrorCode::failed, connection.node() + " has lost track of the backup job",
                "The plugin was restarted. Check the broker's log.");
}

erlang::Term ask_to_start(erlang::NodeConnection& connection, const erlang::Term& options) {
    return call_plugin(connection, "start_backup", {{"options", options}, {"actor", audit_actor()}},
                       job_start_timeout);
}

// Returns the job. A backup on another member shows only in a refusal.
erlang::Term start_when_idle(erlang::NodeConnection& connection, const erlang::Term& options,
                             const ProgressListener& listener) {
    const auto deadline = std::chrono::steady_clock::now() + busy_timeout;
    for (;;) {
        const bool is_late = std::chrono::steady_clock::now() >= deadline;
        auto pause = job_poll_interval;
        if (is_late ||
            call_plugin(connection, "is_backing_up", {}, job_call_timeout).is_atom("false")) {
            const auto answer = ask_to_start(connection, options);
            if (is_late || !is_refused_as(answer, "busy")) {
                return job_api_value(connection, answer);
            }
            pause = busy_retry_interval;
        }
        listener("waiting for the running backup", 0, 0);
        sleep_interruptibly(pause);
    }
}

erlang::Term schedule_options(erlang::NodeConnection& connection,
                              const std::vector<std::string>& tags) {
    const auto answer = call_plugin(connection, "scheduled_scope", {}, job_call_timeout);
    const auto* scope = answer.as<erlang::Map>();
    if (scope == nullptr) {
        MapFields::throw_unexpected("answer", "options");
    }
    auto options = *scope;
    // These backups serve a recovery, so they do not wait for a member, even if the schedule does.
    std::erase_if(options.pairs,
                  [](const auto& pair) { return pair.first.is_atom("allow_missing"); });
    options.pairs.emplace_back(erlang::atom("tags"), binaries(tags));
    options.pairs.emplace_back(erlang::atom("lock_patience"),
                               erlang::integer(static_cast<std::uint64_t>(busy_timeout.count())));
    return erlang::Term(std::move(options));
}

// Those about coverage are derived from the summary.
std::vector<std::string> general_warnings(const MapFields& job) {
    std::vector<std::string> warnings;
    if (job.find("notices")) {
        for (const auto& notice : job.maps("notices")) {
            if (notice.text("kind") == Notice::general) {
                warnings.push_back(notice.text("message"));
            }
        }
    }
    return warnings;
}

// Returns the backup without its summary.
BackupResult await_job(erlang::NodeConnection& connection, const erlang::Term& job,
                       const ProgressListener& listener) {
    for (auto pause = 10ms;; pause = std::min(pause + 5ms, job_poll_interval)) {
        const auto answer = job_api_value(
            connection, call_plugin(connection, "job", {{"id", job}}, job_call_timeout));
        const auto* map = answer.as<erlang::Map>();
        if (map == nullptr) {
            MapFields::throw_unexpected("answer", "job");
        }
        const MapFields status("job", *map);
        const auto state = status.atom("state");
        if (state == "done") {
            return {status.text("backup"), {}, general_warnings(status)};
        }
        if (state != "requested" && state != "running") {
            throw status.find("error") != nullptr
                ? error_of(*map, "error")
                : Error(ErrorCode::interrupted, "the backup was cancelled",
                        "Nothing was published. You can start a new backup at any time.");
        }
        if (const auto* progress = status.find("progress")) {
            listener(status.text("phase"), progress->element(0)->as_unsigned().value_or(0),
                     progress->element(1)->as_unsigned().value_or(0));
        }
        std::this_thread::sleep_for(pause);
        throw_if_interrupted();
    }
}

void cancel_job(erlang::NodeOptions node, const erlang::Term& job) noexcept {
    try {
        node.interrupt = {};
        erlang::NodeConnection connection(node);
        call_plugin(connection, "cancel", {{"id", job}}, job_call_timeout);
    } catch (const std::exception&) {
        // A node that cannot be reached has lost its program, or goes on.
    }
}

BackupResult await_or_cancel(const erlang::NodeOptions& node, erlang::NodeConnection& connection,
                             const erlang::Term& job, const ProgressListener& listener) {
    try {
        return await_job(connection, job, listener);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            cancel_job(node, job);
        }
        throw;
    }
}

}  // namespace

erlang::Map backup_job_options(const BackupRequest& request,
                               std::pair<std::string_view, erlang::Term> scope) {
    std::vector<std::pair<std::string_view, erlang::Term>> wanted{
        std::move(scope),
        {"manual", erlang::atom("true")},
        {"lock_patience",
         erlang::integer(static_cast<std::uint64_t>(request.lock_patience.count()))},
        {"new_repository", erlang::atom(request.new_repository ? "true" : "false")},
        {"full", erlang::atom(request.full ? "true" : "false")}};
    if (!request.repository.empty()) {
        wanted.emplace_back("repository", erlang::binary(request.repository));
    }
    if (request.max_pause) {
        wanted.emplace_back(
            "max_pause", erlang::integer(static_cast<std::uint64_t>(request.max_pause->count())));
    }
    if (request.rate_limit) {
        wanted.emplace_back("rate_limit", erlang::integer(*request.rate_limit));
    }
    if (request.compression) {
        wanted.emplace_back("compression", erlang::atom(name_of(*request.compression)));
    }
    if (request.secrets) {
        wanted.emplace_back("secrets", erlang::atom("true"));
    }
    if (request.transient) {
        wanted.emplace_back("transient", erlang::atom(*request.transient ? "true" : "false"));
    }
    if (!request.tags.empty()) {
        wanted.emplace_back("tags", binaries(request.tags));
    }
    return make_map(std::move(wanted));
}

BackupResult delegate_backup(const erlang::NodeOptions& node, const BackupRequest& request,
                             const ProgressListener& listener) {
    erlang::NodeConnection connection(node);
    const erlang::Term options(backup_job_options(request, {"this_node", erlang::atom("true")}));
    const auto job = job_api_value(connection, ask_to_start(connection, options));
    auto result = await_or_cancel(node, connection, job, listener);
    result.summary = open_repository(request.repository).read_manifest(result.id).summary();
    return result;
}

std::string request_configured_backup(const erlang::NodeOptions& node,
                                      const std::vector<std::string>& tags,
                                      const ProgressListener& listener) {
    erlang::NodeConnection connection(node);
    const auto job = start_when_idle(connection, schedule_options(connection, tags), listener);
    return await_or_cancel(node, connection, job, listener).id;
}

}  // namespace hot_backup
