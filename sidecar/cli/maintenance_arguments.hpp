// The options and entry points of the commands in maintenance/.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/diagnostics/setup_check.hpp"
#include "sidecar/repository/maintenance/retention_rules.hpp"

namespace hot_backup {

// How a command applies to the other repositories of a cluster backup.
struct PeerArguments {
    NodeArguments node;  // through which they are reached
    bool node_given = false;
    bool all_nodes = false;  // verify, delete
    bool this_node = false;  // annotations
    std::vector<std::string> allow_missing;
    bool is_node_repository = false;  // the node chose the repository, so it is not a copy
    std::string expected_repository;  // a UUID, if the command runs on behalf of another node
};

struct VerifyArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupArguments backup;
    SandboxArguments sandbox;
    bool all = false;
    bool boot = false;
    bool only_new = false;
    std::optional<std::chrono::milliseconds> reread_period;
};
ExitCode verify_command(const VerifyArguments& arguments, Output& output);
// `verify --boot`.
ExitCode drill_command(const VerifyArguments& arguments, Output& output);

struct ArchiveArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    std::string output_file;  // empty: standard output
    bool framed = false;
};
ExitCode archive_command(const ArchiveArguments& arguments, Output& output);

struct CopyArguments {
    RepositoryArguments repository;
    BackupArguments backup;
    std::chrono::seconds retry_lock{0};
    std::string to;
    std::string to_key_file;  // empty: the source's key
    bool all = false;
    bool newer = false;     // only backups that were never copied
    bool existing = false;  // do not initialize the destination
    bool plain = false;     // --unencrypted
    bool annotations_only = false;
};
ExitCode copy_command(const CopyArguments& arguments, Output& output);

struct DeleteArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::chrono::seconds retry_lock{0};
    bool force = false;
    bool dry_run = false;
    bool yes = false;
};
ExitCode delete_command(const DeleteArguments& arguments, Output& output);

struct ProtectArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::string reason;
};
ExitCode protect_command(const ProtectArguments& arguments, Output& output);

struct UnprotectArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
};
ExitCode unprotect_command(const UnprotectArguments& arguments, Output& output);

struct NoteArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::string text;
    std::optional<Timestamp> when;  // none: now
};
ExitCode note_command(const NoteArguments& arguments, Output& output);

struct TagArguments {
    RepositoryArguments repository;
    PeerArguments peers;
    BackupsToChange backup;
    std::vector<std::string> added;
    std::vector<std::string> removed;
};
ExitCode tag_command(const TagArguments& arguments, Output& output);

struct PruneArguments {
    RepositoryArguments repository;
    std::chrono::seconds retry_lock{0};
    std::optional<NodeState> node_state;  // from the plugin
    RetentionRules rules;
    std::string source;      // a node or cluster; empty: all
    std::string identity;    // empty: each separately
    std::string timeline;    // empty: each separately
    bool utc = false;        // days begin in UTC instead of local time
    std::string named_zone;  // such as Europe/Berlin; replaces local time
    bool dry_run = false;
    bool yes = false;
    bool configured = false;  // take the rules, the scope and the time zone from `node`
    NodeArguments node;
};
// Reads the options that the plugin passes to `prune`. Error failed: they are invalid.
PruneArguments parse_prune_options(const std::vector<std::string>& options);
ExitCode prune_command(const PruneArguments& arguments, Output& output);

struct KeyArguments {
    RepositoryArguments repository;
    std::chrono::seconds retry_lock{0};
    std::string action;  // "generate", "create", "add", "list", "remove", "rotate" or "export"
    std::string name;    // remove
    // add: the new key. If both are empty, the user is prompted.
    // generate: the file to write. Empty: standard output.
    std::string new_key_file;
    std::string new_password_file;
};
ExitCode key_command(const KeyArguments& arguments, Output& output);

struct CheckArguments {
    RepositoryArguments repository;
    NodeArguments node;
    CheckRequest request;  // check_command() adds the repository and the node
};
ExitCode check_command(const CheckArguments& arguments, Output& output);

struct StatusArguments {
    RepositoryArguments repository;
    NodeArguments node;
};
ExitCode status_command(const StatusArguments& arguments, Output& output);

struct UnlockArguments {
    RepositoryArguments repository;
};
ExitCode unlock_command(const UnlockArguments& arguments, Output& output);

}  // namespace hot_backup
