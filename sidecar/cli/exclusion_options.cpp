#include "sidecar/cli/parser.hpp"

namespace hot_backup {

void add_exclusion(CLI::App& command, Exclusion& exclusion) {
    command
        .add_option("--exclude-queue", exclusion.queues,
                    "Skip this queue or shell pattern. A NAME alone applies to every vhost. May be "
                    "repeated.")
        ->type_name("[VHOST/]NAME")
        ->expected(1)
        ->take_all();
    command
        .add_option("--exclude-vhost", exclusion.vhosts,
                    "Skip this vhost or shell pattern, with everything in it. May be repeated.")
        ->type_name("VHOST")
        ->expected(1)
        ->take_all();
}

}  // namespace hot_backup
