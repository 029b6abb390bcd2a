// An undo spool in a temporary directory, and its backups.
#pragma once

#include "sidecar/undo/log/undo_slicer.hpp"
#include "sidecar/undo/sweep/live_spool.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/message_log/memory_spool.hpp"

#include <fstream>

namespace undo_spools {

using namespace hot_backup;
using spool_files::second;

inline void append_to(const std::filesystem::path& path, std::string_view bytes) {
    create_directories(path.parent_path());
    std::ofstream(path, std::ios::binary | std::ios::app) << bytes;
}

struct DiskSpool {
    harness::TempDir root;
    std::string directory = root / "undo";
    bool has_space = true;  // the repository
    std::vector<QueueName> untapped;
    // Of the last backup.
    UndoTable table;
    harness::MemoryDirectory stored;

    DiskSpool() {
        append_to(directory + "/origin", "");
        std::filesystem::create_directory(directory + "/members");
    }

    // The backup begins a second before its instant, and seals a second after it. Returns each
    // removal as "[KEYS = BODIES]", with uncertain keys in parentheses and one-letter bodies.
    std::string back_up(std::int64_t instant) {
        stored.files.clear();
        UndoSeal seal{second(instant - 1), second(instant), second(instant + 1)};
        seal.untapped = untapped;
        seal.has_room = [&](std::uint64_t) { return has_space; };
        const auto slice = slice_undo_log(LiveSpool(directory, second(1)).contents(), seal,
                                          [&](std::size_t number, std::string_view bytes) {
                                              stored.files[undo_removal_path(number)] += bytes;
                                          });
        table = parse_undo_table(encode_undo_table(slice.table));
        replace_spool_file(directory, "cursor", encode_undo_cursor(slice.cursor));
        std::string text;
        for (std::size_t number = 0; number < table.removals.size(); ++number) {
            text += '[' + describe_file(undo_removal_path(number)) + ']';
        }
        return text;
    }

    std::string describe_file(const std::string& path) {
        std::string text;
        for (const auto& range : read_removal_head(stored, path).keys) {
            const auto keys = std::to_string(range.first) + '-' + std::to_string(range.end - 1);
            text += range.is_certain ? keys + ' ' : '(' + keys + ") ";
        }
        text += "= ";
        for_each_undo_entry(
            stored, stored.find(path).value(),
            [&](const UndoEntry& entry, std::uint64_t) { text += entry.term.back(); });
        return text;
    }

    std::string causes_of_gaps(bool of_quorum_queues) const {
        std::string causes;
        for (const auto& gap : table.gaps) {
            causes += gap.is_quorum == of_quorum_queues ? gap.cause : "";
        }
        return causes;
    }
};

}  // namespace undo_spools
