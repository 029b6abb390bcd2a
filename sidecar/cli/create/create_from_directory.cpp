#include "sidecar/cli/create/create_from_directory.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/choose_repository.hpp"
#include "sidecar/cli/create/created_backup.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/sandbox/revived_node.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <algorithm>
#include <array>
#include <system_error>

namespace hot_backup {
namespace {

std::string series_text(const RabbitmqVersion& version) {
    return std::to_string(version.major) + "." + std::to_string(version.minor);
}

// What the node ran, as far as its files and the operator say; else what is installed here.
std::string version_of(const NodeDirectory& node, const Arguments& arguments) {
    if (const auto& given = arguments.directory.rabbitmq_version) {
        if (!RabbitmqVersion::of(*given)) {
            throw Error(ErrorCode::usage, "\"" + *given + "\" is no version of RabbitMQ",
                        "Name it in full, such as --rabbitmq-version 3.12.14.");
        }
        return *given;
    }
    const auto installed = find_rabbitmq(arguments.sandbox.rabbitmq_home, "");
    const auto version = RabbitmqVersion::of(installed.version);
    if (!node.series || !version || series_text(*node.series) == series_text(*version)) {
        return installed.version;
    }
    const auto what = "the feature flags of " + node.node + " are those of RabbitMQ " +
                      series_text(*node.series) + ", and RabbitMQ in " + installed.home.string() +
                      " is version " + installed.version;
    if (*node.series > *version) {
        throw Error(ErrorCode::failed, what + ": an earlier version cannot read its data",
                    "Install the version that the node had, or name it with --rabbitmq-home.");
    }
    if (!arguments.sandbox.any_version) {
        throw Error(ErrorCode::failed, what,
                    "If the node ran this version, too, add --rabbitmq-version " +
                        installed.version +
                        ". Otherwise name the server that it ran with --rabbitmq-home; with "
                        "--any-version this one upgrades the copy, and the backup is of its "
                        "version.");
    }
    return series_text(*node.series) + ".0";
}

ConfigurationFile read_configuration_file(const std::string& role, const Path& path) {
    struct stat status {};
    ConfigurationFile file;
    file.role = role;
    file.path = path;
    try {
        file.content = read_noatime(path);
    } catch (const Error& error) {
        file.error = error.what();
    }
    if (::stat(path.c_str(), &status) == 0) {
        file.mode = status.st_mode & 07777U;
        file.mtime = Timestamp{std::chrono::seconds(status.st_mtim.tv_sec)};
    }
    return file;
}

std::vector<ConfigurationFile> read_configuration(const Path& directory) {
    std::vector<ConfigurationFile> files;
    const auto add = [&](const std::string& role) {
        std::error_code error;
        if (std::filesystem::is_regular_file(directory / role, error)) {
            files.push_back(read_configuration_file(role, directory / role));
        }
    };
    for (const char* role :
         {"rabbitmq.conf", "advanced.config", "enabled_plugins", "rabbitmq-env.conf"}) {
        add(role);
    }
    std::error_code error;
    if (std::filesystem::is_directory(directory / "conf.d", error)) {
        for (const auto& name : list_noatime(directory / "conf.d")) {
            add("conf.d/" + name);
        }
    }
    return files;
}

void throw_if_it_would_change(const NodeDirectory& node, const Path& directory, const char* what) {
    std::error_code error;
    const auto place = std::filesystem::weakly_canonical(directory, error);
    if (!is_in_store(directory) && is_within(place.native(), node.path.native())) {
        throw Error(ErrorCode::usage,
                    std::string(what) + " " + directory.string() + " lies within " +
                        node.path.string() + ", in which nothing is changed",
                    "Choose another place, at best on another disk.");
    }
}

std::string name_of(const std::string& vhost, const std::string& name) {
    return printable(name) + " in virtual host " + printable(vhost);
}

struct Found {
    std::uint64_t messages = 0;
    std::vector<std::string> lost;        // queues that do not start
    std::vector<std::string> incomplete;  // that need other nodes
    std::vector<std::string> alone;       // that had members elsewhere
    std::vector<std::string> salvaged;    // that only their files knew
    std::vector<std::string> unknown;     // that are not there, but have files
    bool lost_in_metadata = false;        // some of `lost` have files, and no record
    OrderedJson json = OrderedJson::array();
};

Found look_at(const RevivedNode& node) {
    Found found;
    for (const auto& [vhost, name] : node.unknown()) {
        found.unknown.push_back(name_of(vhost, name));
    }
    found.lost_in_metadata = !node.lost().empty();
    for (const auto& [vhost, name] : node.lost()) {
        found.lost.push_back(name_of(vhost, name));
    }
    for (const auto& [queue, out_of_reach, salvaged, alone] : node.queues()) {
        OrderedJson json{{"vhost", queue.vhost},
                         {"name", queue.name},
                         {"type", queue.type},
                         {"state", out_of_reach ? "out_of_reach" : queue.state}};
        if (queue.running() && queue.ready) {
            const auto messages = *queue.ready + queue.unacknowledged.value_or(0);
            found.messages += messages;
            json["messages"] = messages;
        } else if (!queue.running()) {
            (out_of_reach ? found.incomplete : found.lost)
                .push_back(name_of(queue.vhost, queue.name));
        }
        if (alone) {
            found.alone.push_back(name_of(queue.vhost, queue.name));
            json["one_member"] = true;
        }
        if (salvaged) {
            found.salvaged.push_back(name_of(queue.vhost, queue.name));
            json["declared_anew"] = true;
        }
        found.json.push_back(std::move(json));
    }
    return found;
}

std::string list_of(const std::vector<std::string>& names) {
    constexpr std::size_t most = 10;
    std::string list;
    for (std::size_t n = 0; n < std::min(names.size(), most); ++n) {
        list += (n == 0 ? "" : ", ") + names[n];
    }
    return names.size() > most ? list + " and " + std::to_string(names.size() - most) + " more"
                               : list;
}

void throw_if_lost(const Found& found, const DirectoryArguments& arguments) {
    if (found.lost.empty() || arguments.salvage) {
        return;
    }
    throw Error(ErrorCode::damaged,
                "the directory is damaged: " + plural(found.lost.size(), "queue", "queues") +
                    " cannot be started from it: " + list_of(found.lost),
                std::string(found.lost_in_metadata
                                ? "The node's metadata lacks queues whose files are there. It is "
                                  "damaged, or they were declared in the node's last seconds. "
                                : "") +
                    salvage_hint);
}

std::vector<std::string> warnings_about(const Found& found) {
    std::vector<std::string> warnings;
    if (!found.incomplete.empty()) {
        warnings.push_back(plural(found.incomplete.size(), "queue needs", "queues need") +
                           " other nodes of the cluster to start, so their messages are in the "
                           "backup but not counted: " +
                           list_of(found.incomplete));
    }
    if (!found.alone.empty()) {
        warnings.push_back(plural(found.alone.size(), "quorum queue", "quorum queues") +
                           " had members on other nodes, and what is in the backup is all that "
                           "this node had. The others may have had later messages: " +
                           list_of(found.alone));
    }
    if (!found.unknown.empty()) {
        warnings.push_back(plural(found.unknown.size(), "queue has", "queues have") +
                           " files, but the node's metadata does not know of them. "
                           "If they were durable, add --salvage to get them back: " +
                           list_of(found.unknown));
    }
    if (!found.salvaged.empty()) {
        warnings.push_back(plural(found.salvaged.size(), "queue was", "queues were") +
                           " missing in the node's metadata, and declared anew by its files, "
                           "without arguments and bindings: " +
                           list_of(found.salvaged));
    }
    if (!found.lost.empty()) {
        warnings.push_back(plural(found.lost.size(), "queue is", "queues are") +
                           " damaged and cannot be started: " + list_of(found.lost));
    }
    return warnings;
}

}  // namespace

ExitCode create_from_directory_command(const Arguments& arguments, Output& output) {
    const auto configured = choose_configured_repository();
    use_key_of(configured);
    const auto repository = arguments.repository_given
                                ? absolute_directory(arguments.repository).string()
                                : configured.path;
    const auto node =
        find_node_directory(arguments.directory.directory, arguments.directory.node_name);
    throw_if_it_would_change(node, repository, "the repository");
    throw_if_it_would_change(node, scratch_parent(arguments.sandbox), "the scratch directory");
    const auto version = version_of(node, arguments);
    const auto options = sandbox_options(arguments, version, {node.node});
    const auto configuration = configuration_of(node);

    BootCallbacks callbacks;
    callbacks.interrupt = throw_if_interrupted;
    callbacks.progress = [&](const std::string&, std::uint64_t done, std::uint64_t total) {
        output.progress("copy", done, total);
    };
    callbacks.restored = [&](const std::vector<RestoredNode>&) {
        output.progress("boot " + printable(node.node), 0, 0);
    };
    RevivedNode revived(node, version, arguments.directory.salvage, options, callbacks);
    const auto found = look_at(revived);
    throw_if_lost(found, arguments.directory);

    BackupResult result;
    revived.use([&](Broker& broker) {
        const OriginalNode original{
            node.path, node.last_write,
            configuration ? read_configuration(*configuration) : std::vector<ConfigurationFile>(),
            warnings_about(found)};
        result = back_up(broker, storage_of(repository),
                         {.repository = repository,
                          .rate_limit = arguments.rate_limit,
                          .compression = arguments.compression,
                          .lock_patience = arguments.retry_lock,
                          .new_repository = true,
                          .full = arguments.full,
                          .original = original},
                         [&](std::string_view phase, std::uint64_t done, std::uint64_t total) {
                             output.progress(phase, done, total);
                         });
    });
    output.line("found " + printable(node.node) + " in " + printable(node.path.string()) + ": " +
                plural(found.json.size(), "queue", "queues") + " with " +
                plural(found.messages, "message", "messages"));
    print_created(result, repository,
                  {{"directory", node.path.string()},
                   {"messages_found", found.messages},
                   {"queues_found", found.json}},
                  output);
    if (!found.lost.empty()) {
        throw Error(ErrorCode::damaged,
                    plural(found.lost.size(), "queue is", "queues are") +
                        " damaged and cannot be started: " + list_of(found.lost),
                    "The backup has all others.");
    }
    return exit_done;
}

}  // namespace hot_backup
