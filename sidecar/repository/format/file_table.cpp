// File table: the part of ManifestReader that reads all files of a backup at once.
#include "sidecar/repository/format/manifest.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Applies a later list to the files of the earlier ones.
std::vector<const FileEntry*> overlay_list(const std::vector<const FileEntry*>& files,
                                           const std::deque<ListedFile>& lines) {
    std::vector<const FileEntry*> merged;
    merged.reserve(files.size() + lines.size());
    auto rest = files.begin();
    for (const auto& line : lines) {
        const auto replaced =
            std::ranges::equal_range(rest, files.end(), line.entry.path, {}, &FileEntry::path);
        merged.insert(merged.end(), rest, replaced.begin());
        rest = replaced.end();
        if (!line.gone) {
            merged.push_back(&line.entry);
        }
    }
    merged.insert(merged.end(), rest, files.end());
    return merged;
}

template <class Next>
std::shared_ptr<const FileTable::List> collect_list(const FileList& stored, const Next& next) {
    auto list = std::make_shared<FileTable::List>();
    list->stored = stored;
    while (auto line = next()) {
        list->lines.push_back(std::move(*line));
    }
    return list;
}

}  // namespace

const FileEntry* FileTable::find(std::string_view path) const {
    const auto found = std::ranges::lower_bound(files, path, {}, &FileEntry::path);
    return found != files.end() && (*found)->path == path ? *found : nullptr;
}

FileTable ManifestReader::read_table(const FileTable& earlier) {
    FileTable table;
    const auto add = [&](std::shared_ptr<const FileTable::List> list) {
        table.files = overlay_list(table.files, list->lines);
        table.lists.push_back(std::move(list));
    };
    if (lists().empty()) {
        add(collect_list({}, [this] { return next_listed(); }));
        return table;
    }
    try {
        for (const FileList& list : lists_) {
            const auto known = std::ranges::find(earlier.lists, list, &FileTable::List::stored);
            if (known != earlier.lists.end()) {
                add(*known);
            } else {
                auto reader = open_lists({list});
                add(collect_list(list, [&] { return reader.next(); }));
            }
        }
        for (const auto* file : table.files) {
            add_to_totals(*file);
        }
        check_totals();
    } catch (...) {
        rethrow_list_error();
    }
    return table;
}

}  // namespace hot_backup
