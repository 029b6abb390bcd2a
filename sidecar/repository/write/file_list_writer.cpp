#include "sidecar/repository/write/file_list_writer.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/write/packed.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::size_t piece_size = std::size_t{1} << 20;
// The minimum ratio of a list's length to that of the next list.
constexpr std::uint64_t factor = 4;
constexpr std::size_t day_size = 8;  // of an ID: YYYYMMDD

std::string_view day_of(const FileList& list) {
    return backup_of_pack(list.extents.front().pack.text()).substr(0, day_size);
}

// Calls `take(now, before)` for each file in either set, with null for the side that lacks it.
template <class Take>
void compare(const FileSet& files, const std::vector<ListedFile>& earlier, Take take) {
    auto now = files.begin();
    auto before = earlier.begin();
    while (now != files.end() || before != earlier.end()) {
        const int order = before == earlier.end() ? -1
                          : now == files.end()    ? 1
                                                  : now->path.compare(before->entry.path);
        const FileEntry* file = order > 0 ? nullptr : &*now;
        const ListedFile* listed = order < 0 ? nullptr : &*before;
        take(file, listed);
        now = file == nullptr ? now : std::next(now);
        before = listed == nullptr ? before : std::next(before);
    }
}

bool is_changed(const FileEntry* now, const ListedFile* before) {
    if (before == nullptr || before->gone) {
        return now != nullptr;
    }
    return now == nullptr || *now != before->entry;
}

std::size_t lists_to_keep(const std::vector<FileList>& lists, std::uint64_t changed,
                          std::string_view backup_id) {
    if (lists.empty() || day_of(lists.front()) != backup_id.substr(0, day_size)) {
        return 0;
    }
    std::size_t kept = lists.size();
    while (kept > 0 && changed > 0 && lists[kept - 1].lines < factor * changed) {
        --kept;
        changed += lists[kept].lines;
    }
    return kept;
}

struct NextList {
    std::size_t kept = 0;     // of the earlier lists
    std::uint64_t lines = 0;  // 0: nothing has changed
};

NextList write_next_list(const FileSet& files, const ParentFiles* earlier,
                         std::string_view backup_id,
                         const std::function<void(std::string_view lines)>& write) {
    static const std::vector<ListedFile> none;
    static const std::vector<FileList> no_lists;
    const auto& before = earlier == nullptr ? none : earlier->listed();
    const auto& lists = earlier == nullptr ? no_lists : earlier->lists();
    std::uint64_t changed = 0;
    compare(files, before, [&](const FileEntry* now, const ListedFile* listed) {
        changed += is_changed(now, listed) ? 1U : 0U;
    });
    NextList next{lists_to_keep(lists, changed, backup_id), 0};
    std::string piece;
    compare(files, before, [&](const FileEntry* now, const ListedFile* listed) {
        const bool stays =
            listed != nullptr && listed->list < next.kept && !is_changed(now, listed);
        // What no list before says is there need not be said to be gone.
        if (stays || (now == nullptr && next.kept == 0)) {
            return;
        }
        piece +=
            now == nullptr ? to_line(OrderedJson{{"gone", listed->entry.path}}) : file_line(*now);
        piece += '\n';
        ++next.lines;
        if (piece.size() >= piece_size) {
            write(piece);
            piece.clear();
        }
    });
    if (!piece.empty()) {
        write(piece);
    }
    return next;
}

}  // namespace

std::vector<FileList> write_lists(const Repository& repository, PackWriter& packs,
                                  const FileSet& files, const ParentFiles* earlier,
                                  std::string_view backup_id,
                                  const std::function<void()>& after_sync) {
    std::vector<FileList> lists;
    FileList list;
    const auto next = write_next_list(files, earlier, backup_id, [&](std::string_view lines) {
        list.extents.push_back(Packed(lines, Compression::zstd).store(packs));
    });
    if (earlier != nullptr) {
        lists.assign(earlier->lists().begin(),
                     earlier->lists().begin() + static_cast<std::ptrdiff_t>(next.kept));
    }
    list.lines = next.lines;
    if (list.lines == 0) {
        return lists;
    }
    packs.end_pack();
    after_sync();
    for (const Extent& extent : list.extents) {
        PackReader pack = repository.open_pack(extent.pack.text());
        auto place = packs.store(pack.read(extent));
        list.copy.push_back(extent);
        list.copy.back().pack = std::move(place.pack);
        list.copy.back().offset = place.offset;
    }
    lists.push_back(std::move(list));
    return lists;
}

void for_each_extent(const FileSet& files, const std::vector<FileList>& lists,
                     const std::function<void(const Extent&)>& take) {
    for (const FileEntry& entry : files) {
        std::ranges::for_each(entry.extents, std::cref(take));
    }
    for (const FileList& list : lists) {
        std::ranges::for_each(list.extents, std::cref(take));
        std::ranges::for_each(list.copy, std::cref(take));
    }
}

std::vector<PackUse> uses_of(const FileSet& files, const std::vector<FileList>& lists) {
    std::map<std::string, std::uint64_t> bytes;
    std::uint64_t* of_pack = nullptr;
    PackName pack;
    for_each_extent(files, lists, [&](const Extent& extent) {
        if (of_pack == nullptr || extent.pack != pack) {
            pack = extent.pack;
            of_pack = &bytes[pack];
        }
        *of_pack += extent.stored_size();
    });
    return uses_of(bytes);
}

void add_up(const FileSet& files, Summary& summary) {
    summary.files = files.size();
    summary.bytes = 0;
    summary.stored_bytes = 0;
    for (const FileEntry& entry : files) {
        summary.bytes += entry.size;
        for (const Extent& extent : entry.extents) {
            summary.stored_bytes += extent.stored_size();
        }
    }
}

}  // namespace hot_backup
