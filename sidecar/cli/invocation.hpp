// Invocation: a parsed command, and the setup that precedes it.
#pragma once

#include "sidecar/cli/arguments.hpp"
#include "sidecar/cli/output/exit_code.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/storage/scratch_location.hpp"

#include <functional>
#include <memory>

namespace hot_backup {

// The limits of the node that has started this program, for parse_node_limits(). They come from
// HOT_BACKUP_NODE_LIMITS, until a worker replaces them with those of a request.
std::string& limits_of_starting_node();

// Each level includes the previous ones.
enum class RepositorySetup {
    none,
    validate,   // reject malformed URLs
    configure,  // load the settings for object storage
    locate,     // if no repository was given, use the node's repository and key
};

// Only `history` and scheduled and monitoring commands use the cache. See enable_object_cache().
enum class CacheUse { none, occasional, routine };

struct CommandTraits {
    bool prints_data = false;  // the output is the result, not a report, so --quiet keeps it
    bool leads_with_verdict = false;
    RepositorySetup setup = RepositorySetup::locate;
    CacheUse cache = CacheUse::none;
    NodeArguments node = {};  // the node to ask for its repository
    std::string copy_destination = {};
    bool password_in_url = false;  // causes a warning
    ScratchOptions scratch = {};
    // Its repository is not the node's own, so even the plugin may name it by a recovery file.
    bool follows_repository = false;
};

struct Invocation {
    std::shared_ptr<RepositoryArguments> repository;  // shared with the options that `run` reads
    CommandTraits traits;
    bool json = false;
    Verbosity verbosity = Verbosity::normal;
    std::function<ExitCode(Output&)> run;
};

// Sets up the keys and the repository, and runs the command. Throws Error.
ExitCode run_invocation(const Invocation& invocation, Output& output);

}  // namespace hot_backup
