#include "sidecar/repository/format/file_table.hpp"

#include "sidecar/repository/format/manifest.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using SharedList = std::shared_ptr<const FileTable::List>;

SharedList last_list_of(const FileTable& table) {
    return table.lists.empty() ? nullptr : table.lists.back();
}

void overlay_list(FileTable::List& list, const FileTable& below) {
    list.previous = last_list_of(below);
    if (list.previous) {
        list.bytes = list.previous->bytes;
        list.stored_bytes = list.previous->stored_bytes;
    }
    const auto files = below.files();
    list.files.reserve(files.size() + list.lines.size());
    auto rest = files.begin();
    for (const auto& [entry, is_gone, number] : list.lines) {
        const auto place =
            std::ranges::lower_bound(rest, files.end(), entry.path, {}, &FileEntry::path);
        list.files.insert(list.files.end(), rest, place);
        rest = place;
        if (rest != files.end() && (*rest)->path == entry.path) {
            list.bytes -= (*rest)->size;
            list.stored_bytes -= (*rest)->stored_size();
            ++rest;
        }
        if (!is_gone) {
            list.files.push_back(&entry);
            list.bytes += entry.size;
            list.stored_bytes += entry.stored_size();
        }
    }
    list.files.insert(list.files.end(), rest, files.end());
}

template <class Next>
void add_list(FileTable& table, const FileList& stored, const Next& next) {
    auto list = std::make_shared<FileTable::List>();
    list->stored = stored;
    while (auto line = next()) {
        list->lines.push_back(std::move(*line));
    }
    overlay_list(*list, table);
    table.lists.push_back(std::move(list));
}

}  // namespace

std::span<const FileEntry* const> FileTable::files() const {
    if (lists.empty()) {
        return {};
    }
    return lists.back()->files;
}

const FileEntry* FileTable::find(std::string_view path) const {
    const auto all = files();
    const auto found = std::ranges::lower_bound(all, path, {}, &FileEntry::path);
    return found != all.end() && (*found)->path == path ? *found : nullptr;
}

bool FileTable::has_list(const FileList& list) const {
    return std::ranges::contains(lists, list, &List::stored);
}

// Both tables have the same entry for an unchanged file, unless its list was rewritten.
std::vector<FileChange> changes_between(const FileTable& earlier, const FileTable& later) {
    std::vector<FileChange> changes;
    const auto old_files = earlier.files();
    const auto new_files = later.files();
    auto before = old_files.begin();
    auto after = new_files.begin();
    for (;;) {
        std::tie(before, after) = std::mismatch(before, old_files.end(), after, new_files.end());
        const bool has_before = before != old_files.end();
        const bool has_after = after != new_files.end();
        if (!has_before && !has_after) {
            return changes;
        }
        FileChange change;
        const bool is_deleted = !has_after || (has_before && (*before)->path < (*after)->path);
        const bool is_added = !has_before || (has_after && (*after)->path < (*before)->path);
        if (!is_added) {
            change.before = *before;
            ++before;
        }
        if (!is_deleted) {
            change.after = *after;
            ++after;
        }
        if (is_added || is_deleted || *change.before != *change.after) {
            changes.push_back(change);
        }
    }
}

FileTable ManifestReader::read_table(const FileTable& earlier) {
    FileTable table;
    if (lists().empty()) {
        add_list(table, {}, [this] { return next_listed(); });
        return table;
    }
    try {
        for (const FileList& list : lists_) {
            const auto known = std::ranges::find_if(earlier.lists, [&](const SharedList& other) {
                return other->previous == last_list_of(table) && other->stored == list;
            });
            if (known != earlier.lists.end()) {
                table.lists.push_back(*known);
                continue;
            }
            auto reader = open_lists({list});
            add_list(table, list, [&] { return reader.next(); });
            if (!reader.damage().empty()) {
                table_damage_ = reader.damage();
            }
        }
        files_ = table.files().size();
        bytes_ = table.lists.back()->bytes;
        stored_bytes_ = table.lists.back()->stored_bytes;
        check_totals();
    } catch (...) {
        rethrow_list_error();
    }
    return table;
}

}  // namespace hot_backup
