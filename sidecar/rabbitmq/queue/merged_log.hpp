// Merged log: combines the partial logs of several members into one Raft log.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

namespace hot_backup {

// Entries of one member, possibly with holes.
class MemberLog {
public:
    MemberLog() = default;
    virtual ~MemberLog() = default;

    // The term and index of the last entry: the member with the highest could win an election.
    virtual std::pair<std::uint64_t, std::uint64_t> last() const = 0;
    // Entries up to this index may be left over from a leader whose log was replaced.
    virtual std::uint64_t stale_until() const = 0;
    virtual bool has(std::uint64_t index) const = 0;
    // Whether the member wrote this entry directly after its predecessor.
    virtual bool is_contiguous_at(std::uint64_t index) const { return has(index - 1); }
    // The lowest index above this one; UINT64_MAX if there is none.
    virtual std::uint64_t index_after(std::uint64_t index) const = 0;
    // The entry must exist. Its bytes are valid until the next read. Throws Error damaged.
    virtual std::uint64_t term_of(std::uint64_t index) const = 0;
    virtual std::string_view read(std::uint64_t index) const = 0;

protected:
    MemberLog(const MemberLog&) = default;
    MemberLog(MemberLog&&) = default;
    MemberLog& operator=(const MemberLog&) = default;
    MemberLog& operator=(MemberLog&&) = default;
};

class MergedLog {
public:
    void add(std::shared_ptr<const MemberLog> member);
    // The log is known to reach this index, even if no member has the entry.
    void reaches(std::uint64_t index) { committed_ = std::max(committed_, index); }

    std::size_t members() const noexcept { return members_.size(); }
    std::uint64_t last_index() const { return std::max(committed_, newest_index_); }
    // Null if no member has the entry.
    const MemberLog* holder_of(std::uint64_t index) const;
    bool has(std::uint64_t index) const { return holder_of(index) != nullptr; }
    std::optional<std::uint64_t> index_after(std::uint64_t index) const;
    bool is_complete_after(std::uint64_t index) const;
    // As in MemberLog.
    std::uint64_t term_of(std::uint64_t index) const { return holder_of(index)->term_of(index); }
    std::string_view read(std::uint64_t index) const { return holder_of(index)->read(index); }

private:
    std::vector<std::shared_ptr<const MemberLog>> members_;  // the newest log first
    std::uint64_t newest_index_ = 0;
    std::uint64_t committed_ = 0;
};

}  // namespace hot_backup
