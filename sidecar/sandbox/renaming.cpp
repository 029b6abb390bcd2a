#include "sidecar/sandbox/renaming.hpp"

#include "sidecar/sandbox/own_files.hpp"
#include "sidecar/storage/target_file.hpp"

#include <thread>

namespace hot_backup {

Renaming renaming(const std::string& from, const std::string& to, const SandboxOptions& options,
                  const std::function<void()>& interrupt) {
    const auto rewrite = [=](const Path& directory) {
        const ScratchDirectory scratch(options.scratch_parent, 0);
        const Path output = scratch.path() / "output";
        auto environment = inherited_environment();
        environment.insert(
            {{"HOME", scratch.path()},
             {"LANG", "C.UTF-8"},
             {"ERL_LIBS", loadable_plugins_directory(options.plugins, scratch.path())}});
        ChildProcess vm({options.rabbitmq.erl,
                         {"-noinput", "-s", "rabbit_hot_backup_loader", "open", "-s",
                          "rabbit_hot_backup_rename", "main", "-extra", directory, from, to},
                         environment,
                         scratch.path(),
                         output,
                         scratch.lock()});
        while (vm.running()) {
            interrupt();
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
        }
        const auto outcome =
            is_there(scratch.path() / "outcome")
                ? read_target(scratch.path() / "outcome")
                : "Erlang exited unexpectedly, see " + scratch.leave(read_target(output)).string();
        if (outcome != "renamed") {
            throw Error(ErrorCode::failed, "cannot rename " + from + ": " + outcome,
                        "Nothing was restored. Without --as-node the node keeps its name, even on "
                        "another host.");
        }
    };
    return {to, rewrite};
}

}  // namespace hot_backup
