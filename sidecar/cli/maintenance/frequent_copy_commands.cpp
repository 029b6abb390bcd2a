// The hidden commands with which a frequent schedule copies: rabbit_hot_backup_quick_copy.
#include "sidecar/cli/commands.hpp"
#include "sidecar/cli/writer_lock.hpp"
#include "sidecar/contents/unchanged_backup.hpp"
#include "sidecar/repository/copy/append_copy.hpp"
#include "sidecar/storage/responsiveness.hpp"

namespace hot_backup {
namespace {

// After more rounds than this, the newest backup is copied first.
constexpr std::size_t most_appended = 30;
// As the plugin's other copies.
constexpr std::chrono::hours append_lock_patience{1};

// Lists the backups that wait for their copy. `elsewhere`: the nodes that copy the other parts.
ExitCode pending_copies_command(Output& output) {
    const auto request = read_plugin_request();
    const auto source = open_repository(request.at("repository").get<std::string>());
    const std::string id = request.at("backup");
    const auto pending = backups_after(source, request.at("covered"), id);
    auto elsewhere = OrderedJson::array();
    for (const auto& part :
         source.has_cluster(id) ? source.read_cluster(id).parts : std::vector<ClusterPart>()) {
        if (!source.has_part(part)) {
            elsewhere.push_back(part.node);
        }
    }
    const bool is_unchanged =
        pending.size() == 1 && is_unchanged_since(source, request.at("parent"), id);
    output.summary({{"pending", pending}, {"unchanged", is_unchanged}, {"elsewhere", elsewhere}});
    return exit_done;
}

ExitCode append_copies_command(Output& output) {
    const auto request = read_plugin_request();
    const Path destination = request.at("destination").get<std::string>();
    require_responsive(destination);
    const auto source = open_repository(request.at("repository").get<std::string>());
    const auto target = open_repository(destination);
    const AppendRequest append{request.at("parent"), request.at("pending"), [&] {
                                   return lock_for_writing(target, "copy", append_lock_patience,
                                                           output, frequent_lock_pause);
                               }};
    output.summary(
        {{"appended", append.ids.size() <= most_appended && append_copy(source, target, append)}});
    return exit_done;
}

}  // namespace

void define_frequent_copy(Commands& commands) {
    commands.add(plugin_request<pending_copies_command>("pending-copies"));
    commands.add(plugin_request<append_copies_command>("append-copies"));
}

}  // namespace hot_backup
