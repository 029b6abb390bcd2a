#include "sidecar/lost_nodes/fence.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/lost_nodes/raft_group.hpp"
#include "sidecar/lost_nodes/survivors.hpp"
#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/repository/format/identifier.hpp"

#include <algorithm>
#include <sstream>

namespace hot_backup::cluster_recovery {
namespace {

std::string data_directory_of(ClusterRpc& rpc, const std::string& node) {
    const auto setting = rpc.call(node, "application", "get_env", {atom("mnesia"), atom("dir")});
    return text_of(rpc.local("unicode", "characters_to_binary", {element_at(setting, 1)}));
}

std::string text_or_empty(ClusterRpc& rpc, const std::string& node, const std::string& path) {
    if (!rpc.call(node, "filelib", "is_regular", {erlang::binary(path)}).is_atom("true")) {
        return {};
    }
    return text_of(element_at(rpc.call(node, "file", "read_file", {erlang::binary(path)}), 1));
}

// Throws Error if that cannot be told, as while Khepri is stopped.
Nodes recorded_members(ClusterRpc& rpc, bool khepri) {
    const auto directory = data_directory_of(rpc, rpc.entry());
    if (!khepri) {
        // Mnesia reads its schema file if it is stopped.
        return nodes_of(rpc.local("mnesia", "system_info", {atom("db_nodes")}));
    }
    const auto characters = [&](const std::string& text) {
        return rpc.local("unicode", "characters_to_list", {erlang::binary(text)});
    };
    const auto servers = rpc.local("filelib", "wildcard",
                                   {characters("coordination/*/*/config"), characters(directory)});
    return elements_of(servers).empty()
               ? Nodes()
               : RaftGroup(rpc, khepri_group).members_known_to(rpc.entry());
}

}  // namespace

Fence::Fence(ClusterRpc& rpc, const Nodes& members) : rpc_(rpc) {
    for (const auto& member : members) {
        const auto directory = data_directory_of(rpc, member) + '/';
        const auto [old_path, path] = data_file_paths("hot_backup_fence");
        const File file{directory + path, text_or_empty(rpc, member, directory + path)};
        files_[member] = file;
        std::istringstream lines(text_or_empty(rpc, member, directory + old_path) + file.text);
        std::uint64_t version = 0;
        for (std::string node, state; lines >> node >> version >> state;) {
            entries_[node] = std::max(entries_[node], Entry{version, state == "fenced"});
        }
    }
}

Nodes Fence::fenced() const {
    Nodes nodes;
    for (const auto& [node, entry] : entries_) {
        if (entry.is_fenced) {
            nodes.insert(node);
        }
    }
    return nodes;
}

void Fence::set(const std::string& node, bool is_fenced) {
    entries_[node] = {entries_[node].version + 1, is_fenced};
}

// The file comes last, so that the next run completes an interrupted one.
void Fence::apply() {
    std::string text;
    for (const auto& [node, entry] : entries_) {
        text += node + ' ' + std::to_string(entry.version) +
                (entry.is_fenced ? " fenced\n" : " admitted\n");
    }
    for (auto& [member, file] : files_) {
        if (file.text == text) {
            continue;
        }
        for (const auto& [node, entry] : entries_) {
            if (node != member) {
                rpc_.call(
                    member, "erlang", "set_cookie",
                    {atom(node), entry.is_fenced ? atom(random_uuid())
                                                 : rpc_.call(member, "erlang", "get_cookie")});
            }
            if (node != member && entry.is_fenced) {
                rpc_.call(member, "erlang", "disconnect_node", {atom(node)});
            }
        }
        const auto temporary = erlang::binary(file.path + '.' + random_uuid());
        rpc_.call(member, "filelib", "ensure_dir", {temporary});
        rpc_.call(member, "file", "write_file",
                  {temporary, erlang::binary(text), erlang::list({atom("sync")})});
        rpc_.call(member, "file", "rename", {temporary, erlang::binary(file.path)});
        file.text = text;
        rpc_.attempt(member, "erlang", "send", {atom("rabbit_hot_backup_fence"), atom("changed")});
    }
}

std::vector<std::string> Fence::weaknesses(bool khepri) {
    std::vector<std::string> texts;
    for (const auto& [member, file] : files_) {
        if (!rpc_.is_registered(member, "rabbit_hot_backup_fence")) {
            texts.push_back(member +
                            " does not run the plugin, so its fence ends when it "
                            "restarts, and even an empty node needs --readmit");
        } else if (khepri) {
            const auto state = rpc_.call(member, "rabbit_prelaunch_conf", "get_config_state");
            if (elements_of(value_at(state, "config_files")).empty() &&
                value_at(state, "config_advanced_file").is_atom("undefined")) {
                texts.push_back(member +
                                " has no configuration file, so at a restart Khepri starts before "
                                "the fence. Create rabbitmq.conf, which may be empty");
            }
        }
    }
    return texts;
}

Nodes connected_members(ClusterRpc& rpc) {
    auto nodes =
        among(recorded_members(rpc, uses_khepri(rpc)), nodes_of(rpc.local("erlang", "nodes")));
    nodes.insert(rpc.entry());
    return nodes;
}

Nodes admit_empty_nodes(ClusterRpc& rpc,
                        const std::function<erlang::NodeOptions(const std::string&)>& access) {
    const bool khepri = uses_khepri(rpc);
    const auto members = recorded_members(rpc, khepri);
    Fence fence(rpc, connected_members(rpc));
    fence.apply();
    Nodes admitted;
    // One that is still a member would rejoin its Raft groups without their logs.
    for (const auto& node : without(fence.fenced(), members)) {
        try {
            if (ClusterRpc direct(access(node));
                !among(recorded_members(direct, khepri), members).empty()) {
                continue;
            }
        } catch (const Error&) {
            throw_if_interrupted();
            continue;
        }
        fence.admit(node);
        fence.apply();
        admitted.insert(node);
    }
    return admitted;
}

}  // namespace hot_backup::cluster_recovery
