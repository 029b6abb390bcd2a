#include "sidecar/cli/create/create_from_directory.hpp"

#include "sidecar/backup/file_backup.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/choose_repository.hpp"
#include "sidecar/cli/create/created_backup.hpp"
#include "sidecar/cli/create/directory_report.hpp"
#include "sidecar/cli/sandbox_options.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/lineage/backup_order.hpp"
#include "sidecar/repository/maintenance/bootable.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/sandbox/revived_node.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <algorithm>
#include <system_error>

namespace hot_backup {
namespace {

std::string series_text(const RabbitmqVersion& version) {
    return std::to_string(version.major) + "." + std::to_string(version.minor);
}

// What the node ran, as far as its files and the operator say; else what is installed here.
std::string version_of(const NodeDirectory& node, const CreateArguments& arguments) {
    if (const auto& given = arguments.rabbitmq_version) {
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
                    "Install the version that the node ran, or specify it with --rabbitmq-home.");
    }
    if (!arguments.sandbox.any_version) {
        throw Error(
            ErrorCode::failed, what,
            "If the node did run this version, add --rabbitmq-version " + installed.version +
                ". Otherwise specify its RabbitMQ installation with --rabbitmq-home, or add "
                "--any-version to upgrade the copy and back it up as the installed version.");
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
                    std::string(what) + " " + directory.string() + " is inside " +
                        node.path.string() + ", which must not be modified",
                    "Choose another location, preferably on another disk.");
    }
}

// The version to record for a backup that no RabbitMQ has booted.
std::string likely_version(const NodeDirectory& node, const CreateArguments& arguments) {
    if (const auto& given = arguments.rabbitmq_version) {
        return *given;
    }
    const RabbitmqVersion by_store =
        node.khepri ? RabbitmqVersion{4, 2, 0} : RabbitmqVersion{3, 13, 0};
    return series_text(node.series.value_or(by_store)) + ".0";
}

void warn_if_outdated(const Repository& repository, BackupResult& result) {
    std::vector origins{origin_of(result.id, result.summary)};
    visit_recent_backups(repository, repository.list_manifests(), result.summary.node,
                         [&](const BackupOrigin& origin) {
                             if (origin.identity != origins.front().identity ||
                                 origin.timeline != origins.front().timeline) {
                                 return true;
                             }
                             origins.push_back(origin);
                             return origin.offline;
                         });
    sort_by_data(origins);
    if (origins.back().id != result.id) {
        result.warnings.push_back("backup " + origins.back().id +
                                  " has newer data, so this one is not `latest`, and retention "
                                  "may delete it. To keep it, run `rabbitmq-hot-backup protect " +
                                  result.id + '`');
    }
}

class DirectoryBackup {
public:
    DirectoryBackup(const CreateArguments& arguments, const NodeDirectory& node,
                    std::string repository, Output& output)
        : arguments_(arguments),
          node_(node),
          repository_(std::move(repository)),
          output_(output),
          checked_(node.path, node.node, throw_if_interrupted) {}

    void run() {
        throw_if_changed(node_);
        if (node_.is_newer_than_supported()) {
            warnings_.push_back(
                "the directory is from RabbitMQ " + series_text(*node_.series) +
                ", which is newer than this program supports: it may misread its files");
        }
        if (!arguments_.salvage) {
            throw_if_damaged(node_, checked_, output_);
        }
        if (arguments_.no_boot) {
            back_up_without_boot("it was made with --no-boot", {}).throw_if_incomplete();
        } else if (const auto failure = back_up_with_boot()) {
            warnings_.push_back(std::string(failure->what()) + ". " + failure->hint());
            back_up_without_boot(failure->what(), {});
            throw Error(
                ErrorCode::damaged,
                "the backup is not bootable: it has queues and messages, but no other definitions",
                "Recover its messages with `restore --into` or `messages`.");
        }
    }

private:
    // With --salvage, returns why RabbitMQ did not boot.
    std::optional<Error> back_up_with_boot() {
        std::optional<RevivedNode> revived;
        try {
            boot(revived);
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted || error.code() == ErrorCode::usage) {
                throw;
            }
            throw_if_changed(node_);
            if (arguments_.salvage) {
                return error;
            }
            throw Error(
                error.code(), error.what(),
                error.hint() + " With --no-boot, the queues are backed up without RabbitMQ.");
        }
        DirectoryReport report(checked_, *revived, arguments_.salvage);
        report.throw_if_queues_need_salvage();
        BackupResult result;
        revived->use([&](Broker& broker) {
            result = back_up(broker, storage_of(repository_), request(report), progress());
        });
        revived.reset();
        const auto dropped = report.compare_with_backup(open_repository(repository_), result.id);
        if (!dropped.empty() && arguments_.salvage) {
            warnings_.push_back(
                "the bootable backup " + result.id +
                " is incomplete, so a second one is made from the files: " + joined(dropped, "; "));
            back_up_without_boot("a boot drops some of its messages", result.id)
                .throw_if_incomplete();
            return std::nullopt;
        }
        result.warnings.append_range(dropped);
        print(result, report, {{"bootable", true}});
        report.throw_if_incomplete();
        return std::nullopt;
    }

    void boot(std::optional<RevivedNode>& revived) {
        const auto version = version_of(node_, arguments_);
        BootCallbacks callbacks;
        callbacks.interrupt = throw_if_interrupted;
        callbacks.progress = [&](const std::string&, std::uint64_t done, std::uint64_t total) {
            output_.progress("copy", done, total);
        };
        callbacks.restored = [&](const std::vector<RestoredNode>&) {
            output_.progress("boot " + printable(node_.node), 0, 0);
        };
        revived.emplace(node_, checked_, version, arguments_.salvage,
                        sandbox_options(arguments_.sandbox, version), callbacks);
    }

    // `bootable`: a backup that was made before, which has the definitions.
    DirectoryReport back_up_without_boot(const std::string& reason,
                                         const std::optional<std::string>& bootable) {
        checked_.rebuild_declined_queues();
        DirectoryReport report(checked_, arguments_.salvage);
        auto result = back_up_files(node_, checked_, likely_version(node_, arguments_), reason,
                                    storage_of(repository_), request(report), progress());
        OrderedJson more{{"bootable", false}};
        if (bootable) {
            more["bootable_backup"] = *bootable;
        }
        if (auto advice = advise_on_definitions(open_repository(repository_), result.id)) {
            result.warnings.push_back(std::move(*advice));
        }
        print(result, report, std::move(more));
        throw_if_changed(node_);
        return report;
    }

    BackupRequest request(const DirectoryReport& report) const {
        const auto configuration = configuration_of(node_);
        auto warnings = warnings_;
        warnings.append_range(report.warnings());
        return {.repository = repository_,
                .rate_limit = arguments_.rate_limit,
                .compression = arguments_.compression,
                .lock_patience = arguments_.retry_lock,
                .new_repository = true,
                .full = arguments_.full,
                .tags = arguments_.tags,
                .original = OriginalNode{node_.path, node_.last_write,
                                         configuration ? read_configuration(*configuration)
                                                       : std::vector<ConfigurationFile>(),
                                         std::move(warnings)}};
    }

    ProgressListener progress() {
        return [this](std::string_view phase, std::uint64_t done, std::uint64_t total) {
            output_.progress(phase, done, total);
        };
    }

    void print(BackupResult result, const DirectoryReport& report, OrderedJson more) {
        warn_if_outdated(open_repository(repository_), result);
        output_.line("found " + printable(node_.node) + " in " + printable(node_.path.string()) +
                     ": " + report.totals());
        report.print_affected_queues(output_);
        more["directory"] = node_.path.string();
        more.update(report.json());
        print_created(result, repository_, !arguments_.tags.empty(), more, output_);
    }

    const CreateArguments& arguments_;
    const NodeDirectory& node_;
    const std::string repository_;
    Output& output_;
    CheckedNode checked_;
    std::vector<std::string> warnings_;  // besides those of the report
};

}  // namespace

ExitCode create_from_directory_command(const CreateArguments& arguments, Output& output) {
    const auto configured = choose_configured_repository();
    use_key_of(configured);
    const auto repository = arguments.repository.given
                                ? absolute_directory(arguments.repository.path).string()
                                : configured.path;
    const auto node = find_node_directory(arguments.directory.path, arguments.directory.node_name);
    throw_if_it_would_change(node, repository, "the repository");
    throw_if_it_would_change(node, scratch_parent(arguments.sandbox), "the scratch directory");
    if (const auto& given = arguments.rabbitmq_version; given && !RabbitmqVersion::of(*given)) {
        throw Error(ErrorCode::usage, "invalid RabbitMQ version \"" + *given + "\"",
                    "Specify the full version, such as --rabbitmq-version 3.12.14.");
    }
    output.progress("check", 0, 0);
    DirectoryBackup(arguments, node, repository, output).run();
    return exit_done;
}

}  // namespace hot_backup
