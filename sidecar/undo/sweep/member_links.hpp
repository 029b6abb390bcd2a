// Member links: the undo spool's hard links to the segments and snapshots of the node's quorum
// queues, and its copies of their configs. Nothing of Ra's is ever changed or deleted.
//
// A link is named UID~NAME~INODE, because Ra may replace a segment with a compacted one.
#pragma once

#include "sidecar/undo/sweep/sweep.hpp"

#include <map>
#include <set>

namespace hot_backup {

class MemberLinks {
public:
    // The request outlives it.
    explicit MemberLinks(const SweepRequest& request) : request_(request) {}

    // Returns false if a member's files kept changing, so that the links may lack some.
    bool link_current_files();
    // Lets go of what Ra had deleted before that call.
    void unlink_deleted_files() const;
    // Whether that includes a segment or the config of this member.
    bool loses_entries(const std::string& uid) const;
    // Exempts the member's snapshots before this entry.
    void keep_snapshots_before(const std::string& uid, std::uint64_t index);

    // The UIDs that link_current_files() has found.
    const std::set<std::string>& members() const noexcept { return members_; }
    // Whether Ra or the spool still has files of this member.
    bool is_known(const std::string& uid) const;
    // As in RaLog. Nothing if it is missing or invalid.
    std::optional<std::string> config_of(const std::string& uid) const;
    // As in RemovalHead. The plugin records it for queues that are newer than the spool.
    std::string declaration_of(const std::string& uid) const;
    // The paths of the links, in Ra's order.
    std::vector<std::string> segments_of(const std::string& uid) const;
    // By their indexes.
    std::multimap<std::uint64_t, std::string> snapshots_of(const std::string& uid) const;

private:
    std::string config_path(const std::string& uid) const;
    std::string declaration_path(const std::string& uid) const;
    std::map<std::string, std::string> current_files(const std::string& uid) const;
    bool link_member(const std::string& uid);
    std::vector<std::string> links_of(const std::string& uid, std::string_view suffix) const;

    const SweepRequest& request_;
    std::string directory_ = request_.links + "/files";
    std::set<std::string> members_;
    std::set<std::string> links_;
    std::set<std::string> obsolete_;  // paths
};

}  // namespace hot_backup
