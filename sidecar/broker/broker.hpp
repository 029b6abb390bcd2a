// Broker client: the operations of docs/internals/protocol.md as typed functions.
//
// A Broker is one session with the plugin. Every function throws hot_backup::Error for an error of
// the plugin, a missed deadline, a lost connection, or a reply that violates the protocol. Not
// thread-safe.
#pragma once

#include "erlang_port/connection.hpp"
#include "erlang_port/node_connection.hpp"
#include "sidecar/base/notice.hpp"
#include "sidecar/definitions/queue_statistics.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"
#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/manifest.hpp"
#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/lock_holder.hpp"
#include "sidecar/storage/node_limits.hpp"

#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// What the plugin tells of its node.
struct NodeIdentity {
    std::string node;
    std::string cluster;
    std::string rabbitmq_version;
    std::string erlang_version;
    std::string plugin_version;
    std::string metadata_store;           // "mnesia" or "khepri"
    std::vector<std::string> members;     // of the cluster, running or not, this node too
    DataIdentity data = {};               // empty: the node has not determined it
    std::optional<NodeState> state = {};  // none: likewise
};

// One of the node's configuration files; either content or the reason why the node could not read
// it.
struct ConfigurationFile {
    std::string role;  // path within the backup's configuration/
    std::string path;  // on the node
    std::optional<std::string> content;
    std::uint32_t mode = 0;
    Timestamp mtime;
    std::string error;
};

// A directory or file of the node, by what it is for.
struct NodePath {
    std::string role;
    std::string path;
};

struct NodeDescription {
    NodeIdentity identity;  // as it is now: names, members and the store change while a node runs
    // False: a RAM node, whose directory has nothing of Mnesia's log.
    bool disc_node = true;
    std::vector<PluginVersion> plugins;
    // The UUID of the repository that the node has at the path it was asked about; empty: none.
    std::string repository_id;
    std::string master_id;  // of that repository's newest master key; empty: none is remembered
    std::string data_dir;
    std::uint64_t data_dir_inode = 0;
    std::string boot_id;  // of the kernel that the node runs on
    NodeLimits limits;
    std::vector<NodePath> directories;  // "quorum", "stream": in data_dir or elsewhere
    std::vector<NodePath> files;        // "feature_flags"
    std::vector<ConfigurationFile> configuration;
    std::vector<std::string> warnings = {};  // durable state that the node cannot flush
    std::vector<NodePath> flag_files = {};   // named by Erlang flags; the role is the flag
    std::string federation_name = {};        // as in Summary
};

// A backup of the node that was published while the plugin runs. No other one has its digest.
struct KnownBackup {
    std::string id;
    std::string manifest_digest;
    bool operator==(const KnownBackup&) const = default;
};

// A job, and the node's settings for it.
struct Job {
    std::uint64_t number = 0;
    std::chrono::milliseconds max_pause{};
    std::uint64_t rate_limit = 0;  // bytes a second; 0: none
    bool secrets = false;          // whether keys and the like are backed up, too
    Compression compression = Compression::zstd;
    std::vector<KnownBackup> known = {};
    std::chrono::milliseconds pacing{0};  // over how long the copy may be spread
    bool transient = false;               // whether transient messages are backed up
    bool has_message_log = false;         // this backup stores a slice of it
    bool has_undo_log = false;            // likewise
    bool is_scheduled = false;
    bool is_manual = false;                      // of a job that the plugin has ordered
    std::chrono::milliseconds lock_patience{0};  // the least wait for another writer
};

// Mnesia's log at a moment when all that was committed was in it.
struct MetadataLog {
    std::string path;  // empty where there is none
    std::uint64_t size = 0;
    std::uint64_t inode = 0;
};

struct Checkpoint {
    std::string store;
    std::vector<std::string> tables;
    std::vector<SkippedTable> skipped;
    Timestamp instant;
    // How long the activation took; of Khepri, how long changes of metadata waited for the export.
    std::uint64_t activation_us = 0;
    MetadataLog log;
    bool has_metadata = true;  // one node of a cluster streams the metadata of all
};

// How a stop of the whole VM went: docs/internals/protocol.md, "The stop".
struct Stop {
    // `apart`: the nodes of the cluster did not all stand still at one moment.
    // `unsettled`: a dead letter was in transit.
    enum class Outcome { held, committed, late, refused, apart, unsettled };
    Outcome outcome = Outcome::held;
    Timestamp instant;
    std::uint64_t acquisition_us = 0;
    std::uint64_t hold_us = 0;
    std::uint64_t pause_us = 0;
    // How long metadata could not be changed, where that was longer: a node with Khepri.
    std::optional<std::uint64_t> store_us;
    std::optional<std::uint64_t> dead_letters_at_risk;  // none: the node could not check
};

// What a stop does about dead letters in transit: count them, or end as `unsettled`.
enum class DeadLetterMode { report, insist };

// What a stream carried, by the plugin's and our count alike.
struct StreamCounts {
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;
    std::uint64_t items = 0;
};

// What a queue says of itself.
struct ServedQueue {
    std::string vhost;
    std::string name;
    AnyQueueType type;
    std::string state;  // "running", or why it does not serve: "down", "crashed", "no_answer", ...
    // Where its members are; of a classic queue, where it itself is. None where nobody knows.
    std::vector<std::string> nodes = {};
    std::optional<std::uint64_t> ready;           // messages
    std::optional<std::uint64_t> unacknowledged;  // messages
    std::string directory;                        // of a stream, below the node's stream directory
    std::optional<std::uint64_t> first_offset;    // of a stream with something in it
    std::optional<std::uint64_t> last_offset;
    // Of a quorum queue: at-least-once dead letters that their target has not confirmed yet.
    std::uint64_t dead_letters = 0;

    bool running() const noexcept { return state == "running"; }
    // Whether it can run where only these nodes do: it needs more than half of its own.
    bool can_run_on(const std::vector<std::string>& running_nodes) const;
};

// How a job ended, for the plugin's history.
struct JobOutcome {
    std::string backup;                // the ID, when it is done
    std::string manifest_digest;       // of that
    std::uint64_t bytes = 0;           // content bytes, when it is done
    const Error* error = nullptr;      // when it is not; code `interrupted` counts as cancelled
    std::vector<Notice> notices = {};  // when it is done
};

// A part in the backup of a whole cluster.
struct PartOrder {
    std::string cluster_backup;        // its ID
    std::string coordinator;           // the node that was asked for it
    std::vector<std::string> missing;  // nodes of the cluster that are not in it
    LockShare lock_share = {};
    bool shares_replicas = false;
};

class Broker {
public:
    // Says hello. `interrupt` is called often while an operation waits; it throws to end the wait.
    explicit Broker(std::unique_ptr<erlang::Channel> channel, std::function<void()> interrupt = {});

    // As it was at the hello. A port program that makes a backup asks again: describe().
    const NodeIdentity& identity() const noexcept { return identity_; }

    // From now on this one is called instead. Returns the one that it replaces.
    std::function<void()> on_interrupt(std::function<void()> interrupt);
    // Called as often, besides. It must not use the Broker.
    void on_wait(std::function<void()> chore);
    // Called when the plugin asks for the end of the job with this number.
    void on_cancel(std::function<void(std::uint64_t job)> cancel);

    // Takes the node's one job slot. `job` is the number that the plugin gave, when it asked for
    // the backup.
    Job begin_job(const std::string& repository, std::optional<std::uint64_t> job);
    void end_job(std::uint64_t job, const JobOutcome& outcome);
    // Tells the plugin how far the job is; `total` is 0 when unknown.
    void report_progress(std::uint64_t job, std::string_view phase, std::uint64_t done,
                         std::uint64_t total);

    // Into the broker's log.
    void log_warning(const std::string& message);

    // `repository` is an absolute path.
    NodeDescription describe(const std::string& repository);
    // From now on the node has this one at this path.
    void pin_repository(const std::string& path, const std::string& id,
                        const std::string& master_id);
    // Has the node record a backup's sequence number durably. If it is still on the timeline
    // `forked`, it starts a new one first. Returns its state afterwards.
    NodeState stamp(std::uint64_t sequence, const std::string& forked);

    // Reads what has arrived. To be called now and then while nothing is asked of the plugin: a
    // node drops the connection of a C node that leaves its ticks unanswered for a minute.
    // A lost connection is no error here.
    void keep_alive() noexcept;
    // The same where the plugin is still needed: a lost connection and an interrupt are errors.
    void poll();
    // Does that for so long.
    void wait(std::chrono::milliseconds time);

    // With `lock`, whoever wants to change metadata waits until the next stop is over, for a second
    // at the most. In a cluster's backup it returns when every node has come as far.
    Checkpoint begin_checkpoint(bool lock = false);
    // Holds the whole VM, calls `capture`, and lets go. `capture` says whether it got everything;
    // it is called at most once, and not when the VM could not be held in time. What it throws is
    // thrown once the VM runs again.
    Stop stop(std::chrono::milliseconds max_pause, const std::function<bool()>& capture,
              DeadLetterMode dead_letters = DeadLetterMode::report);
    // Streams the checkpoint's items: `consume` gets external terms, each a list of items.
    StreamCounts stream_checkpoint(const std::function<void(std::string_view payload)>& consume);
    void end_checkpoint();
    // How many messages each queue has, as far as the node knows.
    void stream_statistics(const std::function<void(const QueueStatistics&)>& consume);
    // What each durable queue of the node says that it holds. Each has so long to say it.
    void stream_inventory(std::chrono::milliseconds timeout,
                          const std::function<void(const ServedQueue&)>& consume);

    // As in erlang::Connection.
    void start_call(const std::string& operation, erlang::Map& arguments,
                    std::chrono::milliseconds timeout) {
        connection_.start_call(operation, arguments, timeout);
    }
    erlang::Map finish_call() { return connection_.finish_call(); }
    // Any other operation: for a layer that types its own.
    erlang::Map call(const std::string& operation, erlang::Map arguments,
                     std::chrono::milliseconds timeout);
    // Likewise, a stream whose items are maps.
    using Pairs = std::vector<std::pair<std::string_view, erlang::Term>>;
    void stream_maps(const std::string& operation, Pairs arguments,
                     const std::function<void(const erlang::Map&)>& consume);

    // The plugin's next request for a backup; nothing when the session is over.
    struct BackupOrder {
        std::uint64_t job = 0;
        std::string repository;
        std::chrono::milliseconds lock_patience{0};
        bool new_repository = false;
        bool full = false;
        std::vector<std::string> tags = {};
        std::optional<PartOrder> part;
        // As in BackupRequest.
        std::optional<std::chrono::milliseconds> max_pause;
        std::optional<std::uint64_t> rate_limit;
    };
    std::optional<BackupOrder> next_order();

private:
    StreamCounts stream(const std::string& operation,
                        const std::function<void(std::string_view payload)>& consume,
                        Pairs arguments = {});
    void hear_notice(const std::string& topic, const erlang::Map& details);
    void capture_now(std::uint64_t stop);

    erlang::Connection connection_;
    NodeIdentity identity_;
    std::function<void()> interrupt_;
    std::function<void()> chore_;
    std::function<void(std::uint64_t)> cancel_;
    // Of the stop that is being asked for.
    std::function<bool()> capture_;
    std::exception_ptr capture_error_;
};

// Opens a session that a signal can interrupt.
Broker connect_to_plugin(const erlang::NodeOptions& node);

}  // namespace hot_backup
