#include "sidecar/repository/find_file.hpp"

#include "sidecar/base/json_fields.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

std::string path_in_list_line(std::string_view line) {
    const Fields fields = parse_object(line);
    return std::string(fields.text(fields.has("gone") ? "gone" : "file"));
}

// A list is sorted by path, and each of its extents has whole lines. So two binary searches parse
// only a few of them.
std::optional<ListedFile> find_in_list(const Repository& repository, const FileList& list,
                                       const std::string& backup_id, std::string_view path) {
    const auto text_of = [&](const Extent& extent) {
        return std::string(repository.open_pack(extent.pack.text()).read_content(extent));
    };
    const auto begins_before_path = [&](const Extent& extent) {
        const auto text = text_of(extent);
        return path_in_list_line(std::string_view(text).substr(0, text.find('\n'))) <= path;
    };
    if (list.extents.empty()) {
        return std::nullopt;
    }
    const auto after =
        std::partition_point(list.extents.begin() + 1, list.extents.end(), begins_before_path);
    const auto text = text_of(*(after - 1));
    std::vector<std::string_view> lines;
    for (const auto line : std::views::split(text, '\n')) {
        if (!line.empty()) {
            lines.emplace_back(line);
        }
    }
    const auto found = std::ranges::lower_bound(lines, std::string(path), {}, path_in_list_line);
    if (found == lines.end() || path_in_list_line(*found) != path) {
        return std::nullopt;
    }
    const Fields fields = parse_object(*found);
    PackNames names;
    const bool is_gone = fields.has("gone");
    return ListedFile{is_gone ? FileEntry() : parse_file_line(fields, backup_id, names), is_gone};
}

// A later list overrides the earlier ones.
std::optional<FileEntry> find_in_lists(const Repository& repository, ManifestReader& manifest,
                                       std::string_view path) {
    for (const auto& list : manifest.lists() | std::views::reverse) {
        if (auto file = find_in_list(repository, list, manifest.backup_id(), path)) {
            return file->gone ? std::nullopt : std::optional(std::move(file->entry));
        }
    }
    return std::nullopt;
}

}  // namespace

std::optional<FileEntry> find_optional_file(const Repository& repository,
                                            std::string_view backup_id, std::string_view path) {
    ManifestReader manifest = repository.read_manifest(backup_id);
    if (!manifest.lists().empty()) {
        try {
            return find_in_lists(repository, manifest, path);
        } catch (const BadField&) {
            // After any damage, the reader below uses the list's copy, or says why it cannot.
        } catch (const Error& error) {
            if (!is_damage(error) && error.code() != ErrorCode::not_found) {
                throw;
            }
        }
    }
    while (auto entry = manifest.next_file()) {
        if (entry->path == path) {
            return entry;
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
