#include "sidecar/cli/inspect/show_command.hpp"
#include "sidecar/cli/choose_backup.hpp"
#include "sidecar/cli/cluster_repositories.hpp"
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/inspect/show_cluster.hpp"
#include "sidecar/cli/inspect/show_list.hpp"
#include "sidecar/cli/inspect/show_sections.hpp"
#include "sidecar/cli/output/absent_files.hpp"
#include "sidecar/cli/output/summary_output.hpp"
#include "sidecar/repository/format/summary_fields.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void add_list_part(CLI::App& show, PageArguments& part, CLI::Option& list) {
    auto* filter = add_value(show, "--filter", "TEXT", part.filter,
                             "Show only entries whose name contains this text, ignoring case.");
    filter->needs(&list);
    show.add_flag("--regex", part.regex, "Treat the filter as a regular expression.")
        ->needs(filter);
    auto* sort =
        add_value(show, "--sort", "COLUMN", part.sort, "Sort by a column, such as messages.");
    sort->needs(&list);
    show.add_flag("--reverse", part.reverse, "Sort in descending order.")->needs(sort);
    add_value(show, "--offset", "N", part.offset, "Skip the first N entries.")
        ->check(count_problem)
        ->needs(&list);
    add_value(show, "--limit", "N", part.limit, "Show at most N entries.")
        ->check(count_problem)
        ->needs(&list);
}

void bind_show(CLI::App& command, ShowArguments& arguments) {
    add_repository(command, arguments.repository);
    add_backup(command, arguments.backup);
    add_value(command, "--part", "NODE", arguments.part,
              "Show this node's part of a cluster backup.");
    add_value(command, "--vhost", "NAME", arguments.view.vhost,
              "Show only the queues of this vhost.");
    command.add_flag("--all", arguments.all,
                     "Show every queue, not only the 50 with the most messages.");
    add_exact(command, arguments.view.exact);
    command.add_flag("--files", arguments.files, "Also list every data file.");
    add_value(command, "--without", "PARTS", arguments.without,
              "Omit the list of queues, of files, or both: queues,files.")
        ->delimiter(',')
        ->take_all()
        ->check(CLI::IsMember({"queues", "files"}));
    auto* list =
        add_value(command, "--list", "LIST", arguments.list,
                  "Print only one list: queues, files, configuration (with file contents), "
                  "log, or findings (of the last verification and drill).");
    list->check(CLI::IsMember({"queues", "files", "configuration", "log", "findings"}));
    add_list_part(command, arguments.view.page, *list);
}

void show_summary(const std::string& id, const Summary& summary, Output& output) {
    output.line("backup      " + id);
    output.line("node        " + printable(summary.node) + ", cluster " +
                printable(summary.cluster));
    if (summary.part) {
        output.line("part of     cluster backup " + summary.part->cluster_backup);
    }
    show_creation(summary, new_bytes(summary), summary.erlang_version, output);
    if (summary.not_bootable) {
        output.line("boot        not bootable: " + printable(*summary.not_bootable));
    } else {
        output.line("pause       " + (summary.cut ? describe_cut(*summary.cut)
                                                  : "none: the backup holds no messages"));
    }
    if (!has_metadata(summary)) {
        output.line("metadata    in the part of another node");
    } else {
        output.line("metadata    " + printable(summary.metadata.store) +
                    (summary.not_bootable ? ", synthesized from the queues' files: " : ": ") +
                    describe_counts(summary.counts));
    }
    std::string tables;
    for (const auto& table : summary.metadata.tables) {
        tables += (tables.empty() ? "" : " ") + printable(table);
    }
    if (!tables.empty()) {
        output.line("tables      " + tables);
    }
    for (const auto& skipped : summary.metadata.skipped) {
        output.line("skipped     " + printable(skipped.table) + ": " + printable(skipped.reason));
    }
    std::string plugins;
    for (const auto& plugin : summary.plugins) {
        plugins += (plugins.empty() ? "" : " ") + printable(plugin.name);
    }
    output.line("plugins     " + (plugins.empty() ? "none" : plugins));
}

// What there is of the node's own files, in numbers: they are too many to be listed.
class DataFiles {
public:
    // Whether the file is one of them.
    bool add(const FileEntry& file) {
        if (file.kind == "data") {
            ++files_;
            bytes_ += file.size;
        } else if (file.kind == "directory") {
            ++directories_;
        } else if (file.kind == "symlink") {
            ++links_;
        } else {
            return false;
        }
        return true;
    }

    void print(Output& output) const {
        if (files_ + directories_ + links_ > 0) {
            output.line("data        " + plural(files_, "file", "files") + ", " +
                        format_bytes(bytes_) + "; " +
                        plural(directories_, "directory", "directories") + ", " +
                        plural(links_, "symbolic link", "symbolic links"));
        }
    }

private:
    std::uint64_t files_ = 0;
    std::uint64_t bytes_ = 0;
    std::uint64_t directories_ = 0;
    std::uint64_t links_ = 0;
};

// Returns the list for programs.
OrderedJson show_files(ManifestReader& manifest, bool all, Output& output) {
    output.line("files");
    DataFiles data;
    auto list = OrderedJson::array();
    while (const auto file = manifest.next_file()) {
        if (!data.add(*file) || all) {
            print_file(*file, output);
        }
        if (output.json()) {
            list.push_back(to_json(*file));
        }
    }
    data.print(output);
    return list;
}

OrderedJson details_json(const Summary& summary) {
    OrderedJson json;
    json["program"] = summary.program;
    json["data_dir"] = summary.data_dir;
    json["metadata"] = to_json(summary.metadata);
    json["metadata"].erase("messages");
    json["plugins"] = OrderedJson::array();
    for (const auto& plugin : summary.plugins) {
        json["plugins"].push_back({{"name", plugin.name}, {"version", plugin.version}});
    }
    return json;
}

ReadScope scope_of_show(const ShowArguments& arguments) {
    const auto needs = [&arguments](const ClusterPart& part) {
        return arguments.part.empty() ? arguments.list.empty() || arguments.list == "queues"
                                      : part.node == arguments.part;
    };
    return {.backups = arguments.backup.ids, .needs = needs};
}

ExitCode show_command(const ShowArguments& arguments, Output& output) {
    const auto repositories =
        open_cluster_repositories(arguments.repository, scope_of_show(arguments), output);
    PartsSuffice has_shown_part;
    if (!arguments.part.empty()) {
        has_shown_part = [&](const BackupSet& backup) {
            return !std::ranges::contains(backup.unavailable, arguments.part,
                                          &UnavailablePart::node);
        };
    }
    auto id = choose_backup_with({repositories, has_shown_part}, arguments.backup, output);
    if (repositories.front().has_cluster(id) && arguments.part.empty()) {
        show_cluster(repositories, id, arguments, output);
        return exit_done;
    }
    const auto& repository = repository_with_part(repositories, id, arguments.part);
    id = choose_part(repository, id, arguments.part);
    if (!arguments.list.empty()) {
        show_list({repository}, id, arguments, output);
        return exit_done;
    }
    auto manifest = repository.read_manifest(id);
    const auto& summary = manifest.summary();

    auto json = to_json(id, summary);
    json.update(details_json(summary));
    show_summary(id, summary, output);
    show_condition(repository, id, summary, json, output);
    const auto absent = absent_files(repository, id);
    print_absent_files(absent, output);
    json["absent_files"] = to_json(absent);
    std::optional<OrderedJson> files;
    if (!std::ranges::contains(arguments.without, "files")) {
        files = show_files(manifest, arguments.files, output);
    }
    // Queues are metadata, which one part has for all of them.
    const auto vhosts = has_metadata(summary)
                            ? read_vhosts({repository}, id, arguments.view, &output)
                            : std::vector<StoredVhost>{};
    const auto strays =
        has_metadata(summary) ? read_stray_bindings(repository, id) : std::vector<StrayBinding>{};
    show_vhosts(vhosts, strays, arguments, json, output);
    if (files) {
        json["file_list"] = std::move(*files);
    }
    output.summary(std::move(json));
    return exit_done;
}

}  // namespace

void define_show(Commands& commands) {
    commands.add<ShowArguments>({
        .name = "show",
        .description = "Show the contents of a backup.",
        .examples =
            "  sudo rabbitmq-hot-backup show latest\n"
            "  sudo rabbitmq-hot-backup show --at \"2026-12-18 14:05\"\n"
            "  sudo rabbitmq-hot-backup show latest --list queues --sort messages --reverse\n",
        .bind = bind_show,
        .validate = validate_backup_choice,
        .traits = query_traits,
        .run = show_command,
    });
}

}  // namespace hot_backup
