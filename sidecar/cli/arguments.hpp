// The command line: what can be asked, and its defaults.
#pragma once

#include "sidecar/broker/node_access.hpp"
#include "sidecar/cli/history_arguments.hpp"
#include "sidecar/cli/output/verbosity.hpp"
#include "sidecar/cli/standby_arguments.hpp"
#include "sidecar/repository/format/codec.hpp"
#include "sidecar/repository/format/node_state.hpp"
#include "sidecar/repository/maintenance/retention_rules.hpp"
#include "sidecar/transfer/amqp/amqp_endpoint.hpp"
#include "sidecar/transfer/messages/message_choice.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// Of commands that boot a sandbox broker.
struct SandboxArguments {
    std::optional<std::string> rabbitmq_home;  // none: the one on this machine
    std::optional<std::string> scratch;        // none: default_scratch_parent()
    bool any_version = false;
    std::chrono::seconds boot_timeout{600};
};

// Of `create --from-directory`.
struct DirectoryArguments {
    std::string directory;                        // empty: a running node is asked
    std::optional<std::string> rabbitmq_version;  // none: what the directory says
    std::optional<std::string> node_name;         // none: the same
    bool salvage = false;
    bool no_boot = false;
};

// Of `restore --into`.
struct TransferArguments {
    std::string into;                  // the node; empty: --target-dir is asked for
    std::optional<AmqpEndpoint> amqp;  // of a URL; `into` is its name then, without credentials
    bool password_in_url = false;
    std::vector<std::string> queues;
    std::vector<std::string> vhosts;
    std::optional<std::string> as;
    std::optional<std::string> to_vhost;
    bool quorum = false;  // --queue-type quorum
    bool users = false;
    bool permissions = false;
    bool parameters = false;
    bool everything = false;
    bool delayed = false;
    bool delayed_only = false;
    bool if_empty = false;
    bool missing = false;
    bool definitions_only = false;
    bool dry_run = false;
    std::optional<std::string> journal;  // none: beside the scratch directory
    MessageChoice messages;              // of the one queue
};

// Of `messages` and `import`.
struct MessagesArguments {
    std::string queue;  // VHOST/NAME, or NAME
    std::optional<std::string> vhost;
    std::uint64_t from = 1;
    std::optional<std::uint64_t> count;  // none: to the end
    std::string text;                    // --grep; empty: all
    std::optional<std::string> body_directory;
    bool serve = false;
    std::optional<std::string> page;  // a question, as for `serve`
    std::string file;                 // import; empty: standard input
};

// Of `search` and `restore --since`.
struct PeriodArguments {
    std::optional<Timestamp> since;
    std::optional<Timestamp> until;
    std::string typed;  // both as they were given: "2 hours ago" is another moment in each run
};

// Which part of a long list is wanted, and in which order.
struct ListArguments {
    std::string filter;  // empty: everything
    bool regex = false;  // whether the filter is one
    std::string sort;    // a column; empty: as the list is
    bool reverse = false;
    std::uint64_t offset = 0;
    std::optional<std::uint64_t> limit;  // none: to the end
};

struct ShowArguments {
    bool files = false;                // each of the node's own, too
    std::optional<std::string> vhost;  // none: all of them
    std::vector<std::string> without;  // "queues", "files": parts that are left out
    // "queues", "files", "configuration", "log" or "findings": that, in the place of the
    // description. Empty: the description.
    std::string list;
    ListArguments part;  // of `list`
    bool exact = false;  // count messages without a read budget; also for `diff`
};

struct CheckArguments {
    bool offline = false;
    bool node_given = false;                      // by --node
    std::optional<std::chrono::seconds> max_age;  // none: derived from the schedule
};

struct NoteArguments {
    std::string text;
    std::optional<Timestamp> when;  // none: now
};

struct PruneArguments {
    RetentionRules rules;
    bool dry_run = false;
    bool utc = false;        // the calendar in which days begin; else local time
    std::string named_zone;  // such as Europe/Berlin; replaces local time
    bool yes = false;        // asks nothing on a terminal
    std::string identity;    // empty: each
    std::string timeline;    // empty: each
};

struct CopyArguments {
    std::string to;
    bool newer = false;     // only what was never copied
    bool existing = false;  // begins no repository
    std::string key_file;   // of the other repository; empty: the same as of this one
    bool plain = false;     // --unencrypted
    bool annotations_only = false;
};

struct KeyArguments {
    std::string action;  // "generate", "create", "add", "list", "remove", "rotate" or "export"
    std::string name;    // remove
    // add: where the new key comes from. Both empty: from the terminal.
    // generate: the file to write. Empty: standard output.
    std::string new_key_file;
    std::string new_password_file;
};

// Of a cluster and its backups.
struct ClusterArguments {
    bool all_nodes = false;  // --cluster: also where the node has no cluster it is an error
    bool this_node = false;
    std::vector<std::string> allow_missing;  // nodes
    std::string part;               // restore, show: of this node; empty: all that are here
    std::vector<std::string> with;  // verify, restore --into: further repositories
    bool list_parts = false;        // list
    bool beside = false;            // restore: also where others of the cluster run
};

struct Arguments {
    enum class Command {
        create,
        list,
        show,
        diff,
        history,
        verify,
        definitions,
        archive,
        copy,
        restore,
        remove,
        protect,
        unprotect,
        note,
        tag,
        check,
        status,
        unlock,
        prune,
        key,
        messages,
        import,
        fingerprint,
        search,
        standby,
        port,
    };
    Command command = Command::list;

    // Every command but port. Empty: the node's, choose_repository() finds it.
    std::string repository;
    bool repository_given = false;  // by an option or the environment
    bool json = false;
    Verbosity verbosity = Verbosity::normal;
    // What opens the repository if it is encrypted, by an option or the environment. All empty: as
    // the node is configured, or somebody at the terminal knows the password.
    std::string key_file;
    std::string password_file;
    std::string password_command;
    std::string password;  // only from the environment: other users can read a command line
    bool allow_unencrypted = false;  // a key is given, and the repository may be read without it

    std::optional<std::string> unless;  // list: a stamp that it printed; none: in any case
    bool only_changes = false;          // list: what has changed since that stamp

    // create; but for the node and its pause also restore --into
    std::string node;
    NodeCredentials credentials;
    // None: what the node is configured for.
    std::optional<std::chrono::milliseconds> max_pause;
    std::optional<std::uint64_t> rate_limit;  // bytes a second; 0: no limit
    std::optional<Compression> compression;
    bool new_repository = false;
    bool full = false;       // create: builds upon no earlier backup
    bool secrets = false;    // create: also keys and the like
    bool transient = false;  // create: also transient messages
    DirectoryArguments directory;
    ClusterArguments cluster;

    // show, verify, definitions, archive, restore, note: at most one; copy, delete, protect,
    // unprotect: one or more. `latest` or an unambiguous prefix will do.
    std::vector<std::string> backups;
    // diff: two. The last backup before `moment` is in the place of the first one, or of all
    // others.
    std::optional<Timestamp> moment;
    // The node or cluster whose backups are meant. Except for prune, also an identity or a
    // timeline.
    std::string source;
    std::optional<NodeState> node_state;  // from the plugin
    bool all = false;                     // verify, copy: backups; show, restore --into: queues
    ShowArguments show;
    HistoryArguments history;
    std::string output_file;      // definitions, archive; empty: standard output
    bool for_rabbitmq_4 = false;  // definitions
    bool framed = false;          // archive
    std::chrono::seconds retry_lock{
        0};              // create, copy, delete, prune: how long to wait for another writer
    std::string reason;  // protect; may be empty
    NoteArguments note;
    std::vector<std::string> tags;          // create, tag: to add; list: to select by
    std::vector<std::string> removed_tags;  // tag
    CheckArguments check;
    PruneArguments prune;
    CopyArguments copy;
    KeyArguments key;

    // verify; the sandbox also restore --into
    bool boot = false;
    bool only_new = false;
    std::optional<std::chrono::milliseconds> reread_period;
    SandboxArguments sandbox;

    // restore
    std::string target_dir;
    std::string as_node;  // empty: it keeps its name
    bool force = false;   // also delete
    bool salvage = false;
    std::optional<std::string> owner;
    PeriodArguments
        period;  // also search, which has its text in `messages`, its queues in `transfer`
    TransferArguments transfer;
    MessagesArguments messages;  // import: the node is transfer.into
    StandbyArguments standby;    // the node is `node`
};

// Reads the command line. Throws Error(usage). Returns nothing after printing help, the version
// or a completion script.
std::optional<Arguments> parse_arguments(int argc, const char* const* argv);

}  // namespace hot_backup
