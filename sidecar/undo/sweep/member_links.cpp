#include "sidecar/undo/sweep/member_links.hpp"

#include "sidecar/base/file_text.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/storage/node_file.hpp"
#include "sidecar/storage/target_file.hpp"
#include "sidecar/undo/sweep/live_spool.hpp"

#include <algorithm>
#include <cstdlib>

namespace hot_backup {

std::string MemberLinks::config_path(const std::string& uid) const {
    return request_.directory + "/members/" + uid + ".config";
}

std::string MemberLinks::declaration_path(const std::string& uid) const {
    return request_.directory + "/members/" + uid + ".declaration";
}

std::string MemberLinks::declaration_of(const std::string& uid) const {
    LiveDirectory files(LiveDirectory::Roots{{"data", ""}});
    return std::string(read_first_record(files, declaration_path(uid)).value_or(""));
}

// The spool is listed first, so that nothing of a member that is just being created is obsolete.
bool MemberLinks::link_current_files() {
    if (!is_there(directory_)) {
        make_directory(directory_);
    }
    for (const auto& name : names_in_directory(directory_)) {
        links_.insert(name);
        obsolete_.insert(directory_ + '/' + name);
    }
    for (const auto& name : names_in_directory(request_.directory + "/members")) {
        obsolete_.insert(request_.directory + "/members/" + name);
    }
    bool is_settled = true;
    for (const auto& uid : names_in_directory(request_.members)) {
        const auto config = request_.members + '/' + uid + "/config";
        if (!is_there(config)) {
            continue;
        }
        members_.insert(uid);
        obsolete_.erase(declaration_path(uid));
        const bool has_copy = obsolete_.erase(config_path(uid)) > 0;
        if (const auto text = has_copy ? std::string() : text_of_file(config); !text.empty()) {
            replace_spool_file(request_.directory, "members/" + uid + ".config", text);
        }
        is_settled = link_member(uid) && is_settled;
    }
    return is_settled;
}

// The paths, by the names of their links. They are listed in the direction in which Ra moves data:
// segments, checkpoints, snapshots. A checkpoint keeps its link when it becomes a snapshot.
std::map<std::string, std::string> MemberLinks::current_files(const std::string& uid) const {
    const auto member = request_.members + '/' + uid + '/';
    std::map<std::string, std::string> files;
    const auto add = [&](const std::string& name, const std::string& path) {
        if (const auto status = status_of(path); status && status->kind == NodeFileKind::file) {
            files[uid + '~' + name + '~' + std::to_string(status->inode)] = path;
        }
    };
    for (const auto& name : names_in_directory(member)) {
        if (name.ends_with(".segment")) {
            add(name, member + name);
        }
    }
    for (const auto* kind : {"checkpoints/", "snapshots/"}) {
        for (const auto& name : names_in_directory(member + kind)) {
            add(name + ".snapshot", member + kind + name + "/snapshot.dat");
        }
    }
    return files;
}

// A listing is not atomic. So one that leads to any change counts only if the next one is equal.
bool MemberLinks::link_member(const std::string& uid) {
    constexpr int attempts = 10;
    auto previous = links_of(uid, "");
    for (int attempt = 0; attempt < attempts; ++attempt) {
        std::vector<std::string> listed;
        for (const auto& [name, source] : current_files(uid)) {
            const auto& path = listed.emplace_back(directory_ + '/' + name);
            obsolete_.erase(path);
            if (links_.contains(name) || ::link(source.c_str(), path.c_str()) == 0) {
                links_.insert(name);
            } else if (errno == ENOENT) {
                listed.back().clear();
            } else {
                throw SystemError(errno, "create a hard link to", source);
            }
        }
        if (listed == previous) {
            return true;
        }
        previous = std::move(listed);
    }
    return false;
}

void MemberLinks::unlink_deleted_files() const {
    for (const auto& path : obsolete_) {
        remove_tree(path);
    }
}

bool MemberLinks::loses_entries(const std::string& uid) const {
    const auto is_obsolete = [&](const std::string& path) { return obsolete_.contains(path); };
    return !members_.contains(uid) || std::ranges::any_of(segments_of(uid), is_obsolete);
}

void MemberLinks::keep_snapshots_before(const std::string& uid, std::uint64_t index) {
    for (const auto& [last, path] : snapshots_of(uid)) {
        if (last < index) {
            obsolete_.erase(path);
        }
    }
}

bool MemberLinks::is_known(const std::string& uid) const {
    return members_.contains(uid) || is_there(request_.members + '/' + uid) ||
           is_there(config_path(uid));
}

std::optional<std::string> MemberLinks::config_of(const std::string& uid) const try {
    const auto copy = text_of_file(config_path(uid));
    return parse_ra_config(copy.empty() ? text_of_file(request_.members + '/' + uid + "/config")
                                        : copy);
} catch (const Error&) {
    return std::nullopt;
}

std::vector<std::string> MemberLinks::links_of(const std::string& uid,
                                               std::string_view suffix) const {
    const auto prefix = uid + '~';
    std::vector<std::string> paths;
    for (auto link = links_.lower_bound(prefix); link != links_.end() && link->starts_with(prefix);
         ++link) {
        if (link->substr(0, link->rfind('~')).ends_with(suffix)) {
            paths.push_back(directory_ + '/' + *link);
        }
    }
    return paths;
}

std::vector<std::string> MemberLinks::segments_of(const std::string& uid) const {
    return links_of(uid, ".segment");
}

// Ra names them TERM_INDEX, in hexadecimal.
std::multimap<std::uint64_t, std::string> MemberLinks::snapshots_of(const std::string& uid) const {
    std::multimap<std::uint64_t, std::string> snapshots;
    for (const auto& path : links_of(uid, ".snapshot")) {
        snapshots.emplace(std::strtoull(&path[path.rfind('_') + 1], nullptr, 16), path);
    }
    return snapshots;
}

}  // namespace hot_backup
