// Discard journal: what one member of a quorum queue has discarded, entry by entry, until a backup
// asks for it. So a new leader can take back its end, and a backup can take exactly the part before
// its instant. docs/internals/protocol.md, "Undo log".
#pragma once

#include "sidecar/undo/sweep/live_spool.hpp"

namespace hot_backup {

inline constexpr std::string_view discard_journal_suffix = ".discards";

class DiscardJournal {
public:
    // Opens or creates the member's file in the spool, and removes the steps from the entry
    // `from_index` on, and a torn end. All functions throw Error failed.
    DiscardJournal(const std::string& directory, const std::string& uid,
                   std::uint64_t from_index = UINT64_MAX);

    // How much of the file was intact when it was opened.
    std::uint64_t intact_size() const noexcept { return intact_size_; }
    std::uint64_t size() const noexcept { return size_; }

    // A step follows the bodies of its messages.
    void add_body(const UndoEntry& entry);
    void add_step(const LoggedRemoval& removal, std::span<const std::uint64_t> keys);
    // Moves the steps up to `instant` into removal files, one for each record.
    void seal(Timestamp instant);

private:
    void append(const std::string& bytes);

    std::string directory_;
    std::string name_;
    Descriptor file_;  // opened for the first write
    std::uint64_t intact_size_ = 0;
    std::uint64_t size_ = 0;
};

}  // namespace hot_backup
