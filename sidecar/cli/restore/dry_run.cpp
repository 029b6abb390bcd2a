#include "sidecar/cli/restore/dry_run.hpp"

#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/restore/proven_renaming.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/restore/layout.hpp"
#include "sidecar/restore/ownership.hpp"
#include "sidecar/restore/separate_disks.hpp"
#include "sidecar/restore/target.hpp"

namespace hot_backup {
namespace {

// Returns what would be moved aside.
std::vector<Path> check_target(const Repository& repository, const Layout& layout, const Path& path,
                               const RestoreArguments& arguments, bool renames) {
    // The restore creates a missing parent, which then holds nothing.
    const Target target(missing_parent(path).value_or(path), repository.directory());
    target.throw_if_in_use();
    [[maybe_unused]] const Ownership valid_owner(arguments.owner, target);
    if (arguments.force) {
        target.throw_unless_replaceable();
    } else {
        target.throw_if_occupied();
    }
    const SeparateDisks disks(layout, target, arguments.single_directory || renames);
    disks.throw_unless_available(arguments.force);
    disks.throw_unless_fits();
    auto occupied = target.occupied();
    occupied.append_range(disks.occupied());
    return occupied;
}

}  // namespace

OrderedJson dry_run_restore(const Repository& repository, const std::string& id, const Path& target,
                            const RestoreArguments& arguments, Output& output) {
    const Layout layout(repository, id);
    const auto& summary = layout.summary();
    const bool renames = !arguments.as_node.empty() && arguments.as_node != summary.node;
    if (renames) {
        check_renaming(repository, id, arguments);
    }
    const auto occupied = check_target(repository, layout, target, arguments, renames);
    const auto directory = absolute_directory(target).string();
    const auto absent = absent_files(repository, id);

    output.line("would restore " + id + " of " + printable(summary.node) + ", RabbitMQ " +
                printable(summary.rabbitmq_version) + ", " + format_bytes(layout.bytes()));
    output.line("  data directory  " + printable(directory));
    if (renames) {
        output.line("  new node name   " + arguments.as_node + ", if a test restore succeeds");
    }
    auto moved_aside = OrderedJson::array();
    for (const Path& path : occupied) {
        output.line("  to move aside   " + printable(path.string()));
        moved_aside.push_back(path.string());
    }
    print_absent_files(absent, output);
    const auto omitted = omitted_secrets(repository, id);
    print_omitted_secrets(omitted, output);
    warn_of_coverage(summary.coverage, output);
    OrderedJson json{{"backup", id},
                     {"dry_run", true},
                     {"node", renames ? arguments.as_node : summary.node},
                     {"rabbitmq_version", summary.rabbitmq_version},
                     {"bytes", layout.bytes()},
                     {"data_dir", directory},
                     {"would_move_aside", moved_aside},
                     {"absent_files", to_json(absent)}};
    if (!omitted.empty()) {
        json["omitted_secrets"] = omitted;
    }
    add_coverage(json, summary.coverage);
    return json;
}

}  // namespace hot_backup
