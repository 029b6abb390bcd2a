#include "sidecar/broker/broker.hpp"

#include "erlang_port/external_term.hpp"
#include "erlang_port/node_channel.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/rabbitmq/queue/queue_members.hpp"

#include <unistd.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace hot_backup {
namespace {

using erlang::Map;
using erlang::Term;
using namespace std::chrono_literals;

// How long the plugin may take for what is quick on an idle node, and for what Mnesia has to agree
// upon.
constexpr auto quick = 15s;
constexpr auto thorough = 60s;
// The same where every node of a cluster has its time for each step.
constexpr auto together = 120s;
// How long a stream may stand still before the backup gives up.
constexpr auto stall = 60s;

NodeIdentity node_identity(const MapFields& fields) {
    const auto state = parse_node_state(fields.find("state") ? fields.text("state") : "");
    return {fields.text("node"),
            fields.text("cluster"),
            fields.text("rabbitmq_version"),
            fields.text("erlang_version"),
            fields.text("plugin_version"),
            fields.atom("metadata_store"),
            fields.texts("members"),
            state ? state->data : DataIdentity(),
            state};
}

// When a configuration file was changed; 1970 for a file whose time a repository cannot write down.
Timestamp file_time(const MapFields& fields) {
    const auto* found = fields.find("mtime");
    const auto* seconds = found ? found->as<std::int64_t>() : nullptr;
    if (!seconds) {
        MapFields::throw_unexpected("configuration file", "mtime");
    }
    constexpr auto latest = std::chrono::duration_cast<std::chrono::seconds>(latest_time).count();
    return *seconds < 0 || *seconds > latest ? Timestamp{}
                                             : Timestamp{std::chrono::seconds{*seconds}};
}

ConfigurationFile configuration_file(const MapFields& fields) {
    ConfigurationFile file;
    file.role = fields.text("role");
    file.path = fields.text("path");
    if (fields.find("error")) {
        file.error = fields.text("error");
        return file;
    }
    file.content = fields.text("content");
    file.mode = static_cast<std::uint32_t>(fields.integer("mode")) & 07777U;
    file.mtime = file_time(fields);
    return file;
}

Stop::Outcome stop_outcome(const MapFields& fields) {
    const auto outcome = fields.atom("outcome");
    if (outcome == "held") {
        return Stop::Outcome::held;
    }
    if (outcome == "committed") {
        return Stop::Outcome::committed;
    }
    if (outcome == "late") {
        return Stop::Outcome::late;
    }
    if (outcome == "refused") {
        return Stop::Outcome::refused;
    }
    if (outcome == "unsettled") {
        return Stop::Outcome::unsettled;
    }
    if (outcome == "apart") {
        return Stop::Outcome::apart;
    }
    MapFields::throw_unexpected("answer to stop", "outcome");
}

QueueStatistics queue_statistics(const MapFields& fields) {
    QueueStatistics queue;
    queue.vhost = fields.text("vhost");
    queue.name = fields.text("name");
    queue.ready = fields.optional_count("ready");
    queue.unacknowledged = fields.optional_count("unacknowledged");
    queue.bytes = fields.optional_count("bytes");
    queue.persistent = fields.optional_count("persistent");
    queue.idle_since = fields.optional_count("idle_since");
    queue.first_offset = fields.optional_count("first_offset");
    queue.last_offset = fields.optional_count("last_offset");
    queue.non_durable = fields.find("non_durable") != nullptr;
    queue.in_use = fields.find("in_use") != nullptr;
    return queue;
}

ServedQueue served_queue(const MapFields& fields) {
    ServedQueue queue;
    queue.vhost = fields.text("vhost");
    queue.name = fields.text("name");
    queue.type = AnyQueueType::from_name(fields.text("type"));
    queue.state = fields.text("state");
    queue.nodes = fields.find("nodes") ? fields.texts("nodes") : std::vector<std::string>{};
    queue.ready = fields.optional_count("ready");
    queue.unacknowledged = fields.optional_count("unacknowledged");
    queue.directory = fields.find("directory") ? fields.text("directory") : "";
    queue.first_offset = fields.optional_count("first_offset");
    queue.last_offset = fields.optional_count("last_offset");
    queue.dead_letters = fields.optional_count("dead_letters").value_or(0);
    return queue;
}

Broker::BackupOrder backup_order(const MapFields& fields) {
    Broker::BackupOrder order;
    order.job = fields.count("job");
    order.repository = fields.text("repository");
    if (fields.find("lock_patience")) {
        order.lock_patience = std::chrono::milliseconds(fields.integer("lock_patience"));
    }
    order.new_repository = fields.find("new_repository") && fields.atom("new_repository") == "true";
    order.full = fields.find("full") && fields.atom("full") == "true";
    if (fields.find("tags")) {
        order.tags = fields.texts("tags");
    }
    if (fields.find("max_pause")) {
        order.max_pause = std::chrono::milliseconds(fields.integer("max_pause"));
    }
    order.rate_limit = fields.optional_count("rate_limit");
    if (fields.find("part")) {
        const auto part = fields.object("part");
        const auto share = part.object("lock_share");
        if (share.count("rank") >= share.count("parts")) {
            MapFields::throw_unexpected("share of the lock", "rank");
        }
        order.part = {part.text("cluster_backup"), part.text("coordinator"), part.texts("missing"),
                      LockShare{share.text("token"), share.count("rank"), share.count("parts")},
                      share.atom("replicas") == "true"};
    }
    return order;
}

const char* code_of(const Error& error) {
    switch (error.code()) {
        case ErrorCode::interrupted:
            return "cancelled";
        case ErrorCode::locked:
            return "locked";
        default:
            return "failed";
    }
}

Term error_term(const Error& error) {
    auto map = make_map({{"code", erlang::atom(code_of(error))},
                         {"message", erlang::binary(error.what())},
                         {"hint", erlang::binary(error.hint())}});
    if (error.cause() != ErrorCause::none) {
        map.pairs.emplace_back(erlang::atom("cause"), erlang::binary(error.cause_name()));
    }
    return Term(std::move(map));
}

}  // namespace

bool ServedQueue::can_run_on(const std::vector<std::string>& running_nodes) const {
    const auto here = std::ranges::count_if(
        nodes, [&](const std::string& node) { return std::ranges::contains(running_nodes, node); });
    return nodes.empty() || is_majority(static_cast<std::size_t>(here), nodes.size());
}

Broker::Broker(std::unique_ptr<erlang::Channel> channel, std::function<void()> interrupt)
    : connection_(std::move(channel)), interrupt_(std::move(interrupt)) {
    connection_.on_interrupt([this] {
        if (interrupt_) {
            interrupt_();
        }
        if (chore_) {
            chore_();
        }
    });
    connection_.on_notice(
        [this](const std::string& topic, const Map& details) { hear_notice(topic, details); });
    const auto info = connection_.hello(
        program_version_numbers,
        make_map({{"program", erlang::binary("rabbitmq-hot-backup")},
                  {"version", erlang::binary(program_version)},
                  {"os_pid", erlang::integer(static_cast<std::uint64_t>(::getpid()))}}));
    identity_ = node_identity(MapFields("hello", info));
}

std::function<void()> Broker::on_interrupt(std::function<void()> interrupt) {
    return std::exchange(interrupt_, std::move(interrupt));
}

void Broker::on_wait(std::function<void()> chore) {
    chore_ = std::move(chore);
}

void Broker::on_cancel(std::function<void(std::uint64_t job)> cancel) {
    cancel_ = std::move(cancel);
}

void Broker::hear_notice(const std::string& topic, const Map& details) {
    if (topic == "cancel" && cancel_) {
        cancel_(MapFields("cancel notice", details).count("job"));
    } else if (topic == "stopped") {
        capture_now(MapFields("stopped notice", details).count("stop"));
    }
}

// The VM stands still: whatever happens here, it is told at once to go on; also when nobody waits
// for the stop any more.
void Broker::capture_now(std::uint64_t stop) {
    bool captured = false;
    try {
        captured = capture_ && std::exchange(capture_, {})();
    } catch (...) {
        capture_error_ = std::current_exception();
    }
    connection_.notify("captured",
                       make_map({{"stop", erlang::integer(stop)},
                                 {"outcome", erlang::atom(captured ? "ok" : "failed")}}));
}

Job Broker::begin_job(const std::string& repository, std::optional<std::uint64_t> job) {
    std::vector<std::pair<std::string_view, Term>> arguments{
        {"kind", erlang::atom("backup")}, {"repository", erlang::binary(repository)}};
    if (job) {
        arguments.emplace_back("job", erlang::integer(*job));
    }
    const auto result = connection_.call("job_begin", make_map(std::move(arguments)), quick);
    const MapFields fields("answer to job_begin", result);
    Job begun{fields.count("job"), std::chrono::milliseconds(fields.integer("max_pause")),
              fields.count("rate_limit"), fields.atom("secrets") == "true",
              compression_of(fields.atom("compression"))};
    begun.transient = fields.atom("transient") == "true";
    if (fields.find("pacing")) {
        begun.pacing = std::chrono::milliseconds(fields.integer("pacing"));
    }
    begun.lock_patience = std::chrono::milliseconds(fields.integer("lock_patience"));
    for (const auto& backup : fields.maps("published")) {
        begun.known.push_back({backup.text("backup"), backup.text("manifest_xxh3_128")});
    }
    begun.has_message_log = fields.find("message_log") != nullptr;
    begun.has_undo_log = fields.find("undo_log") != nullptr;
    begun.is_scheduled = fields.find("scheduled") != nullptr;
    begun.is_manual = fields.find("manual") != nullptr;
    return begun;
}

void Broker::end_job(std::uint64_t job, const JobOutcome& outcome) {
    std::vector<std::pair<std::string_view, Term>> arguments{{"job", erlang::integer(job)}};
    if (outcome.error) {
        const bool cancelled = outcome.error->code() == ErrorCode::interrupted;
        arguments.emplace_back("outcome", erlang::atom(cancelled ? "cancelled" : "failed"));
        arguments.emplace_back("error", error_term(*outcome.error));
    } else {
        arguments.emplace_back("outcome", erlang::atom("done"));
        arguments.emplace_back("backup", erlang::binary(outcome.backup));
        arguments.emplace_back("manifest_xxh3_128", erlang::binary(outcome.manifest_digest));
    }
    arguments.emplace_back("bytes", erlang::integer(outcome.bytes));
    std::vector<Term> notices;
    for (const auto& notice : outcome.notices) {
        notices.push_back(
            erlang::map({{"kind", erlang::binary(notice.kind)},
                         {"level", erlang::binary(notice.level())},
                         {"message", erlang::binary(replace_invalid_utf8(notice.message))},
                         {"hint", erlang::binary(notice.hint)}}));
    }
    if (!notices.empty()) {
        arguments.emplace_back("notices", erlang::list(std::move(notices)));
    }
    connection_.call("job_end", make_map(std::move(arguments)), quick);
}

void Broker::report_progress(std::uint64_t job, std::string_view phase, std::uint64_t done,
                             std::uint64_t total) {
    connection_.notify("progress", make_map({{"job", erlang::integer(job)},
                                             {"phase", erlang::binary(phase)},
                                             {"done", erlang::integer(done)},
                                             {"total", erlang::integer(total)}}));
}

void Broker::log_warning(const std::string& message) {
    connection_.call("log_warning", make_map({{"message", erlang::binary(message)}}), thorough);
}

NodeDescription Broker::describe(const std::string& repository) {
    const auto result = connection_.call(
        "describe", make_map({{"repository", erlang::binary(repository)}}), thorough);
    const MapFields fields("answer to describe", result);
    NodeDescription description;
    description.identity = node_identity(fields.object("identity"));
    description.disc_node = fields.atom("disc_node") == "true";
    description.repository_id = fields.find("repository_id") ? fields.text("repository_id") : "";
    description.master_id = fields.find("master_key") ? fields.text("master_key") : "";
    description.federation_name =
        fields.find("federation_name") ? fields.text("federation_name") : "";
    description.data_dir = fields.text("data_dir");
    description.data_dir_inode = fields.count("data_dir_inode");
    description.boot_id = fields.text("boot_id");
    description.limits = {fields.count("disk_free_limit"), 0, {description.data_dir}};
    for (const auto& plugin : fields.maps("plugins")) {
        description.plugins.push_back({plugin.text("name"), plugin.text("version")});
    }
    for (const auto& directory : fields.maps("directories")) {
        description.directories.push_back({directory.text("role"), directory.text("path")});
        description.limits.directories.emplace_back(directory.text("path"));
    }
    description.limits = parse_node_limits(fields.text("limits")).value_or(description.limits);
    for (const auto& file : fields.maps("node_files")) {
        description.files.push_back({file.text("role"), file.text("path")});
    }
    for (const char* key : {"flag_files", "setting_files"}) {
        for (const auto& file : fields.maps(key)) {
            description.flag_files.push_back({file.text("role"), file.text("path")});
        }
    }
    for (const auto& file : fields.maps("configuration")) {
        description.configuration.push_back(configuration_file(file));
    }
    description.warnings = fields.texts("warnings");
    return description;
}

void Broker::pin_repository(const std::string& path, const std::string& id,
                            const std::string& master_id) {
    auto arguments = make_map({{"path", erlang::binary(path)}, {"id", erlang::binary(id)}});
    if (!master_id.empty()) {
        arguments.pairs.emplace_back(erlang::atom("master_key"), erlang::binary(master_id));
    }
    connection_.call("remember_repository", std::move(arguments), quick);
}

NodeState Broker::stamp(std::uint64_t sequence, const std::string& forked) {
    const auto result = connection_.call(
        "stamp",
        make_map({{"sequence", erlang::integer(sequence)}, {"forked", erlang::binary(forked)}}),
        thorough);
    const auto state = parse_node_state(MapFields("answer to stamp", result).text("state"));
    if (!state) {
        MapFields::throw_unexpected("answer to stamp", "state");
    }
    return *state;
}

Checkpoint Broker::begin_checkpoint(bool lock) {
    const auto result = connection_.call(
        "checkpoint_begin", make_map({{"lock", erlang::atom(lock ? "true" : "false")}}), together);
    const MapFields fields("answer to checkpoint_begin", result);
    Checkpoint checkpoint;
    checkpoint.store = fields.atom("store");
    checkpoint.tables = fields.texts("tables");
    for (const auto& table : fields.maps("skipped")) {
        checkpoint.skipped.push_back({table.text("table"), table.text("reason")});
    }
    checkpoint.instant = fields.time("instant");
    checkpoint.activation_us = fields.count("activation_us");
    if (fields.find("log")) {
        const auto log = fields.object("log");
        checkpoint.log = {log.text("path"), log.count("size"), log.count("inode")};
    }
    checkpoint.has_metadata = !fields.find("metadata") || fields.atom("metadata") == "true";
    return checkpoint;
}

Stop Broker::stop(std::chrono::milliseconds max_pause, const std::function<bool()>& capture,
                  DeadLetterMode dead_letters) {
    capture_ = capture;
    capture_error_ = nullptr;
    const auto microseconds = std::chrono::microseconds(max_pause).count();
    Map result;
    try {
        result = connection_.call(
            "stop",
            make_map(
                {{"max_pause", erlang::integer(static_cast<std::uint64_t>(microseconds))},
                 {"dead_letters",
                  erlang::atom(dead_letters == DeadLetterMode::insist ? "insist" : "report")}}),
            together);
    } catch (...) {
        capture_ = {};
        throw;
    }
    capture_ = {};
    if (capture_error_) {
        std::rethrow_exception(std::exchange(capture_error_, nullptr));
    }
    const MapFields fields("answer to stop", result);
    Stop stop;
    stop.outcome = stop_outcome(fields);
    stop.instant = fields.time("instant");
    stop.acquisition_us = fields.count("acquisition_us");
    stop.hold_us = fields.count("hold_us");
    stop.pause_us = fields.count("pause_us");
    stop.store_us = fields.optional_count("store_us");
    stop.dead_letters_at_risk = fields.optional_count("dead_letters_at_risk");
    return stop;
}

StreamCounts Broker::stream(const std::string& operation,
                            const std::function<void(std::string_view payload)>& consume,
                            Pairs arguments) {
    const auto stream = connection_.new_stream();
    arguments.emplace_back("stream", erlang::integer(stream));
    connection_.call(operation, make_map(std::move(arguments)), quick);
    const auto result = connection_.receive_stream(stream, stall, consume);
    const MapFields fields("end of the stream", result);
    return {fields.count("messages"), fields.count("bytes"), fields.count("items")};
}

StreamCounts Broker::stream_checkpoint(
    const std::function<void(std::string_view payload)>& consume) {
    return stream("checkpoint_stream", consume);
}

void Broker::stream_maps(const std::string& operation, Pairs arguments,
                         const std::function<void(const Map&)>& consume) {
    stream(
        operation,
        [&](std::string_view payload) {
            for (erlang::ListReader items(payload); const auto item = items.next();) {
                const auto term = erlang::decode_item(*item);
                const auto* map = term.as<Map>();
                if (!map) {
                    MapFields::throw_unexpected(operation, "queues");
                }
                consume(*map);
            }
        },
        std::move(arguments));
}

void Broker::stream_statistics(const std::function<void(const QueueStatistics&)>& consume) {
    stream_maps("statistics_stream", {}, [&](const Map& queue) {
        consume(queue_statistics(MapFields("statistics", queue)));
    });
}

void Broker::stream_inventory(std::chrono::milliseconds timeout,
                              const std::function<void(const ServedQueue&)>& consume) {
    const auto milliseconds = static_cast<std::uint64_t>(timeout.count());
    stream_maps("inventory_stream", {{"timeout", erlang::integer(milliseconds)}},
                [&](const Map& queue) { consume(served_queue(MapFields("inventory", queue))); });
}

void Broker::keep_alive() noexcept {
    try {
        connection_.poll();
    } catch (const std::exception&) {
        // The next operation meets the same, and needs the plugin.
    }
}

void Broker::poll() {
    connection_.poll();
    if (interrupt_) {
        interrupt_();
    }
}

void Broker::wait(std::chrono::milliseconds time) {
    connection_.idle(time);
}

void Broker::end_checkpoint() {
    connection_.call("checkpoint_end", {}, thorough);
}

Map Broker::call(const std::string& operation, Map arguments, std::chrono::milliseconds timeout) {
    return connection_.call(operation, std::move(arguments), timeout);
}

std::optional<Broker::BackupOrder> Broker::next_order() {
    while (auto request = connection_.next_request()) {
        if (request->operation != "backup") {
            connection_.reply_error(
                *request, Error(ErrorCode::usage, "unknown operation " + request->operation,
                                "Check that the plugin and this program come from the same "
                                "release."));
            continue;
        }
        try {
            auto order = backup_order(MapFields("request for a backup", request->arguments));
            connection_.reply(*request, {});
            return order;
        } catch (const Error& error) {
            connection_.reply_error(*request, error);
        }
    }
    return std::nullopt;
}

Broker connect_to_plugin(const erlang::NodeOptions& node) {
    return Broker(std::make_unique<erlang::NodeChannel>(node), throw_if_interrupted);
}

}  // namespace hot_backup
