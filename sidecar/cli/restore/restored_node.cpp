#include "sidecar/cli/restore/restored_node.hpp"

#include "sidecar/backup/sealed_spool.hpp"
#include "sidecar/base/program_path.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/coverage_output.hpp"
#include "sidecar/cli/output/stray_bindings_output.hpp"

#include <sys/stat.h>

#include <cmath>
#include <filesystem>
#include <set>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

namespace hot_backup {
namespace {

void print_lost(const std::string& id, const LostFile& lost, Output& output) {
    output.line("  LOST " + printable(lost.path) + ": " + printable(lost.reason));
    output.message({{"message_type", "damage"},
                    {"backup", id},
                    {"what", "file"},
                    {"name", lost.path},
                    {"reason", lost.reason}});
}

void print_commands(const std::vector<std::string>& lines, Output& output) {
    for (const std::string& line : lines) {
        output.command(line);
    }
}

void print_places(const Restored& restored, Output& output) {
    const auto& node = restored.node;
    output.line("  data directory  " + printable(node.data_directory.string()));
    if (node.feature_flags) {
        output.line("  feature flags   " + printable(node.feature_flags->string()));
    }
    if (node.configuration) {
        output.line("  configuration   " + printable(node.configuration->string()) +
                    " (copy the files you need to /etc/rabbitmq)");
    }
    for (const MovedPart& part : node.moved_parts) {
        output.line("  moved           " + printable(part.from.string()) + " is now " +
                    printable(part.to.string()));
    }
    for (const MovedPart& part : node.separate_parts) {
        output.line("  separate path   " + printable(part.to.string()));
    }
    for (const Path& path : node.moved_aside) {
        output.line("  moved aside     " + printable(path.string()));
        if (find_spool(path)) {
            output.warning(
                "the replaced data has the message log since its last backup. To replay that "
                "later, run: rabbitmq-hot-backup create --from-directory " +
                printable(shell_word(path.string())));
        }
    }
    for (const LostFile& lost : node.lost) {
        print_lost(restored.backup, lost, output);
    }
    print_stray_bindings(node.left_out, "  left out        ", output);
    for (const std::string& reason : node.clean_start.skipped) {
        output.line("  crash recovery  " + printable(reason));
    }
}

// Where the files that the configuration names are, when they were backed up with it.
std::optional<Path> named_files_of(const RestoredNode& node) {
    const Path named = node.configuration.value_or(Path()) / Path(named_files_root).filename();
    std::error_code error;
    return node.configuration && std::filesystem::exists(named, error) ? std::optional(named)
                                                                       : std::nullopt;
}

// A command for each file below `named` that this machine lacks.
std::set<std::string> install_commands(const Path& named) {
    std::set<std::string> commands;
    std::error_code error;
    for (std::filesystem::recursive_directory_iterator file(named, error), end; file != end;
         file.increment(error)) {
        const Path original = "/" / file->path().lexically_relative(named);
        struct stat status {};
        const bool is_regular =
            ::stat(file->path().c_str(), &status) == 0 && S_ISREG(status.st_mode);
        if (is_regular && !std::filesystem::exists(original, error)) {
            std::ostringstream command;
            command << "install -Dp -o " << status.st_uid << " -g " << status.st_gid << " -m "
                    << std::oct << (status.st_mode & 0777U) << ' ' << shell_word(file->path())
                    << ' ' << shell_word(original);
            commands.insert(command.str());
        }
    }
    return commands;
}

void print_named_files(const Restored& restored, Output& output) {
    if (const auto named = named_files_of(restored.node)) {
        output.line("  named files     " + printable(named->string()) +
                    " (files that the configuration refers to, under their absolute paths; copy "
                    "any that are missing)");
        for (const auto& command : install_commands(*named)) {
            output.line("    " + printable(command));
        }
    }
    print_absent_files(restored.absent, output);
    if (!restored.absent.empty()) {
        output.line("  Provide these files or remove the settings: RabbitMQ needs them to start.");
    }
    print_omitted_secrets(restored.omitted_secrets, output);
}

void print_recovery(const RecoveryForecast& recovery, Output& output) {
    output.line("RabbitMQ's recovery will take " +
                std::string(recovery.measured ? "about " : "roughly ") +
                format_duration(std::ceil(recovery.seconds)) +
                (recovery.measured ? ", as in the last restore drill"
                                   : ", estimated from the number of queues and messages") +
                ". Until a few seconds after that, queues may report too few messages.");
}

void print_first_start(const PreparedStart& prepared, Output& output) {
    std::vector<std::string> messages;
    if (prepared.transient > 0) {
        messages.push_back(plural(prepared.transient, "transient message", "transient messages"));
    }
    if (prepared.expiring > 0) {
        messages.push_back("the dead letters of " +
                           plural(prepared.expiring, "expiring message", "expiring messages"));
    }
    if (!messages.empty()) {
        output.line("");
        output.line("RabbitMQ may drop " + joined(messages, " and ") +
                    " at startup. The plugin delivers them before clients can connect, so it must "
                    "be enabled at the first start.");
    }
}

void print_start(const Restored& restored, Output& output) {
    const auto& steps = restored.start;
    if (steps.has_unknown_service) {
        output.line("Start the node's container or service, under the name " +
                    printable(restored.node.node) + ".");
        // An init container has no RabbitMQ to configure.
        if (!steps.before.empty() && is_in_path("rabbitmq-server")) {
            output.line("Outside a container, first run this once, as root:");
            output.line("");
            print_commands(steps.before, output);
        }
        return;
    }
    output.line(steps.before.empty()
                    ? "Start it with:"
                    : "Start it as follows (the setup commands are needed only once, as root):");
    output.line("");
    print_commands(steps.before, output);
    print_commands(steps.command, output);
}

void add_start(const Restored& restored, OrderedJson& json) {
    json["environment"] = OrderedJson::object();
    for (const auto& [name, value] : environment_of(restored.node)) {
        json["environment"][name] = value;
    }
    const auto& steps = restored.start;
    json["before_start"] = steps.before;
    json["start"] = joined(steps.command, "\n");
}

}  // namespace

void print(const Restored& restored, Output& output) {
    const auto& node = restored.node;
    output.line("restored " + restored.backup + " of " + printable(node.node) + ", RabbitMQ " +
                printable(node.rabbitmq_version));
    output.line("  " + format_bytes(node.bytes) + " in " + plural(node.files, "file", "files") +
                ", " + format_duration(restored.seconds));
    print_places(restored, output);
    print_named_files(restored, output);
    warn_of_coverage(restored.coverage, output);
    for (const auto& warning : node.warnings) {
        output.warning(printable(warning));
    }
    if (node.owner_refused) {
        output.warning(
            "the file system does not allow changing the owner of the restored files: make sure "
            "that RabbitMQ's user can read and write them");
    }
    if (!restored.renamed &&
        (node.data_directory != node.original_data_directory || !node.moved_parts.empty())) {
        output.line("Make sure that the original node is not running: it has the same name.");
    }
    print_start(restored, output);
    if (restored.recovery) {
        output.line("");
        print_recovery(*restored.recovery, output);
    }
    print_first_start(restored.first_start, output);
}

OrderedJson to_json(const Restored& restored) {
    const auto& node = restored.node;
    OrderedJson json{{"backup", restored.backup},
                     {"node", node.node},
                     {"rabbitmq_version", node.rabbitmq_version},
                     {"files", node.files},
                     {"bytes", node.bytes},
                     {"seconds", restored.seconds},
                     {"data_dir", node.data_directory.string()},
                     {"original_data_dir", node.original_data_directory.string()}};
    if (node.feature_flags) {
        json["feature_flags"] = node.feature_flags->string();
    }
    if (node.configuration) {
        json["configuration"] = node.configuration->string();
    }
    json["moved"] = OrderedJson::array();
    for (const MovedPart& part : node.moved_parts) {
        json["moved"].push_back(
            {{"role", part.role}, {"from", part.from.string()}, {"to", part.to.string()}});
    }
    json["separate"] = OrderedJson::array();
    for (const MovedPart& part : node.separate_parts) {
        json["separate"].push_back({{"role", part.role}, {"path", part.to.string()}});
    }
    json["moved_aside"] = OrderedJson::array();
    for (const Path& path : node.moved_aside) {
        json["moved_aside"].push_back(path.string());
    }
    json["warnings"] = node.warnings;
    json["owner_refused"] = node.owner_refused;
    json["lost"] = OrderedJson::array();
    for (const LostFile& lost : node.lost) {
        json["lost"].push_back({{"file", lost.path}, {"reason", lost.reason}});
    }
    json["left_out"] = to_json(node.left_out);
    json["absent_files"] = to_json(restored.absent);
    if (!restored.omitted_secrets.empty()) {
        json["omitted_secrets"] = restored.omitted_secrets;
    }
    if (const auto named = named_files_of(node)) {
        json["named_files"] = named->string();
    }
    if (restored.recovery) {
        json["recovery"] = {{"seconds", restored.recovery->seconds},
                            {"measured", restored.recovery->measured}};
    }
    json["clean_start"] = {{"messages", node.clean_start.messages},
                           {"incomplete", node.clean_start.incomplete},
                           {"skipped", node.clean_start.skipped}};
    add_start(restored, json);
    add_coverage(json, restored.coverage);
    json["pending"] = {{"transient", restored.first_start.transient},
                       {"expiring", restored.first_start.expiring}};
    return json;
}

void print_start_alone(const Restored& first, const OtherNodes& others, Output& output) {
    if (others.names.empty()) {
        return;
    }
    output.line("");
    output.line("The cluster also had " + printable(joined(others.names, ", ")) +
                ". Restore every node whose part you have, and start them at the same time: each "
                "waits for the others. If some are permanently lost, start the rest in the "
                "background" +
                (is_in_path("systemctl") ? " (systemctl start --no-block)" : "") +
                ". Then run this once, keeping --lost only "
                "for the lost nodes:");
    output.line("");
    print_commands({recovery_command(first.node, others.names)}, output);
}

OrderedJson start_alone_json(const Restored& first, const OtherNodes& others) {
    auto before = OrderedJson::array();
    auto after = OrderedJson::array();
    if (!others.names.empty()) {
        // With Mnesia, scripts rely on `start` returning before they run `after_start`.
        if (!others.khepri) {
            before.push_back(first.start.environment + "rabbitmqctl force_boot");
        }
        after.push_back(recovery_command(first.node, others.names));
    }
    return {{"node", first.node.node}, {"before_start", before}, {"after_start", after}};
}

}  // namespace hot_backup
