// The hidden commands that the plugin keeps running.
#include "erlang_port/stdio_channel.hpp"
#include "sidecar/backup/port_program.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/worker/worker.hpp"
#include "sidecar/controller/port/controller_program.hpp"
#include "sidecar/restore/running_node.hpp"

namespace hot_backup {
namespace {

ExitCode port_command(const NoArguments&, Output&) {
    const auto data_directory = environment_value("HOT_BACKUP_DATA_DIR");
    [[maybe_unused]] const auto mark =
        data_directory ? mark_as_used(*data_directory) : Descriptor();
    configure_object_storage(RepositoryArguments());
    run_port_program(std::make_unique<erlang::StdioChannel>());
    return exit_done;
}

ExitCode controller_command(Output&) {
    erlang::StdioChannel channel;
    controller::run_controller(channel);
    return exit_done;
}

}  // namespace

void define_port_programs(Commands& commands) {
    commands.add<NoArguments>({
        .name = "port",
        .bind = [](CLI::App&, auto&) {},
        .traits = [](const auto&) -> CommandTraits {
            return {.setup = RepositorySetup::none, .cache = CacheUse::routine};
        },
        .run = port_command,
    });
    commands.add(plugin_command<controller_command>("controller"));
    commands.add(plugin_command<run_worker>("worker"));
}

}  // namespace hot_backup
