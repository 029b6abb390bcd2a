// Live packs: which packs, and which extents in them, the manifests of a repository reference.
//
// A shortcut may answer "needed", never "free". Before a pack counts as unused, every manifest that
// can reference it is checked: all from the pack's own ID on. Nothing is assumed about which backup
// was built on which, because a mirror or a copy can mix histories.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <map>
#include <string>
#include <vector>

namespace hot_backup {

struct NamedExtents {
    std::vector<Extent> extents;  // by offset, each once
    bool complete = true;         // false: a backup that cannot be read may name more
};

class LivePacks {
public:
    enum class Answer { no, yes, unknown };  // unknown: a manifest that cannot be read may need it

    // `manifests`: all manifests of the repository, oldest first. They are read on demand.
    LivePacks(const Repository& repository, std::vector<std::string> manifests);

    const std::vector<std::string>& manifests() const noexcept { return manifests_; }
    // Whether the backup that made the pack exists.
    bool has_owner(const std::string& pack) const;
    Answer ask(const std::string& pack);
    // The most bytes that any one backup references in the pack. Stops searching at `enough`.
    std::uint64_t bytes_of(const std::string& pack, std::uint64_t enough = UINT64_MAX);
    // The manifests that name extents of the pack, the oldest first.
    std::vector<std::string> users_of(const std::string& pack);
    // Returns the referenced extents of each pack. Reads the file lists of all their users.
    std::map<std::string, NamedExtents> extents_of(const std::vector<std::string>& packs);

private:
    struct Use {
        std::uint64_t most_bytes = 0;
        std::vector<std::size_t> users;  // indexes of manifests_, in no order
    };

    std::size_t first_user(const std::string& pack) const;
    // Reads the manifests in [begin, end) that have not been read yet.
    void read(std::size_t begin, std::size_t end);
    bool has_unreadable_user(const std::string& pack) const;

    const Repository& repository_;
    const std::vector<std::string> manifests_;
    std::vector<bool> is_read_;
    std::size_t all_read_from_;
    std::optional<std::size_t> last_unreadable_;
    std::map<std::string, Use> uses_;
};

}  // namespace hot_backup
