#include "tests/bench/commands.hpp"

#include "tests/harness/temp_dir.hpp"

#include <array>
#include <format>
#include <iostream>

namespace bench {
namespace command_lines {

// The queue q1 has grown, q2 was purged, and q3 was deleted.
constexpr std::array program{"status",
                             "check",
                             "list",
                             "show latest",
                             "diff $OLD latest",
                             "history --queue q1",
                             "history --deleted",
                             "definitions latest",
                             "messages latest --queue q4",
                             "search --queue q4 --grep absent",
                             "search --grep absent",
                             "undo",
                             "undo q2 --yes",
                             "restore $OLD --queue q3",
                             "restore latest --all --missing --dry-run",
                             "restore latest --target-dir $WORK/node",
                             "create",
                             "run-now",
                             "verify latest",
                             "verify --all",
                             "copy latest --to $WORK/copies",
                             "archive latest --output $WORK/backup.tar",
                             "protect $OLD",
                             "unprotect $OLD",
                             "tag $OLD --add old",
                             "note $OLD --text old",
                             "setup --copy-to $WORK/copies --replace --dry-run",
                             "prune --keep-last 100 --dry-run",
                             "delete $OLD --yes"};
// The first is RabbitMQ's own, for comparison.
constexpr std::array rabbitmqctl{"list_vhosts", "hot_backup_status", "list_hot_backups",
                                 "hot_backup", "hot_backup_undo"};

}  // namespace command_lines

void time_commands(const harness::Broker& broker, const std::string& backup,
                   std::chrono::seconds limit) {
    const harness::TempDir work;
    const auto time = [&](const std::string& line) {
        const auto result =
            broker.shell(std::format("OLD={} WORK={}; timeout {} {} > /dev/null", backup,
                                     work.path().string(), limit.count(), line),
                         2 * limit);
        std::cout << std::format("{:<72} {:7.2f} s, {:7.2f} s of CPU, status {}\n", line,
                                 result.wall.count(), result.processor.count(), result.exit_code)
                  << (result.exit_code == 0 ? "" : result.error_output.substr(0, 600) + '\n')
                  << std::flush;
    };
    for (const std::string arguments : command_lines::program) {
        time("rabbitmq-hot-backup " + arguments);
    }
    for (const std::string arguments : command_lines::rabbitmqctl) {
        time("rabbitmqctl " + arguments);
    }
}

}  // namespace bench
