#include "sidecar/cli/restore/proven_renaming.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/compatibility_check.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/drill/restore_drill.hpp"
#include "sidecar/restore/target.hpp"
#include "sidecar/sandbox/renaming.hpp"

namespace hot_backup {
namespace {

constexpr const char* without_renaming =
    "Without --as-node a node keeps its name, also on another host. "
    "`restore --into NODE --everything` restores into a running node of any name.";

bool is_node_name(std::string_view name) {
    constexpr std::size_t longest =
        200;  // atoms have 255 characters, and some have the name in them
    const auto is_word = [](std::string_view word, std::string_view signs) {
        return !word.empty() && std::ranges::all_of(word, [&](char c) {
            return std::isalnum(static_cast<unsigned char>(c)) != 0 || signs.contains(c);
        });
    };
    const auto at = name.find('@');
    return at != name.npos && name.size() <= longest && is_word(name.substr(0, at), "_-") &&
           is_word(name.substr(at + 1), "_-.");
}

// Before the drill, which may take long.
void throw_if_hopeless(const BackupSet& backup, const Repository& repository,
                       const RestoreArguments& arguments) {
    if (!is_node_name(arguments.as_node)) {
        throw Error(ErrorCode::usage, "invalid node name \"" + printable(arguments.as_node) + "\"",
                    "Include the host, such as --as-node rabbit@NEW.");
    }
    if (backup.nodes.front().summary.part) {
        throw no_renaming_in_cluster();
    }
    if (!is_among_tried(backup.rabbitmq_version)) {
        throw Error(ErrorCode::failed,
                    "renaming a node of RabbitMQ " + printable(backup.rabbitmq_version) +
                        " is not supported",
                    without_renaming);
    }
    const Target target(arguments.target_dir, repository.directory());
    target.throw_if_in_use();
    if (!arguments.force) {
        target.throw_if_occupied();
    }
}

}  // namespace

Error no_renaming_in_cluster() {
    return {ErrorCode::usage, "the nodes of a cluster cannot be renamed", without_renaming};
}

void check_renaming(const Repository& repository, const std::string& id,
                    const RestoreArguments& arguments) {
    const std::vector repositories{repository};
    throw_if_hopeless(find_backup_set(repositories, id), repository, arguments);
}

Renaming proven_renaming(const Repository& repository, const std::string& id,
                         const RestoreArguments& arguments, Output& output) {
    const std::vector repositories{repository};
    const auto backup = find_backup_set(repositories, id);
    throw_if_hopeless(backup, repository, arguments);
    auto options = sandbox_options(arguments.sandbox, backup);
    options.crash_recovery = arguments.crash_recovery;
    const auto& old_name = backup.nodes.front().summary.node;
    options.renaming = renaming(old_name, arguments.as_node, options, throw_if_interrupted);

    auto callbacks = boot_callbacks(backup, output);
    callbacks.interrupt = throw_if_interrupted;
    const auto progress = [&](std::uint64_t done) { output.progress("compare " + id, done, 0); };
    std::string finding;
    const auto drill =
        hold_drill(backup, options, callbacks, progress, [&](const Difference& difference) {
            if (!difference.excuse.empty()) {
                output.line("not verified: " + printable(to_text(difference)));
            } else if (finding.empty()) {
                finding = printable(to_text(difference));
            }
        });
    if (drill.shrunk || drill.queues.out_of_reach > 0) {
        throw no_renaming_in_cluster();
    }
    if (drill.findings > 0) {
        throw Error(ErrorCode::failed,
                    "nothing was restored: renamed to " + arguments.as_node +
                        ", the node does not match the backup: " + finding,
                    without_renaming);
    }
    output.line("a test restore as " + arguments.as_node + " served " +
                plural(drill.queues.queues, "queue", "queues") + " with " +
                plural(drill.queues.messages, "message", "messages"));
    return *options.renaming;
}

}  // namespace hot_backup
