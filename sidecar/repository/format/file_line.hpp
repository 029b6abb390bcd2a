// File line: encodes one file of a backup as a line of JSON. docs/internals/format.md,
// "ID.manifest".
#pragma once

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/file_entry.hpp"

#include <string>
#include <string_view>
#include <unordered_map>

namespace hot_backup {

// Interns pack names, so that all parsed extents share them.
class PackNames {
public:
    const PackName& share(const std::string& text);

private:
    std::unordered_map<std::string, PackName> names_;
    const PackName* last_ = nullptr;
};

OrderedJson to_json(const Extent& extent);
// Throws BadField, as does parse_file_line().
Extent parse_extent(const Fields& fields, PackNames& names);

// Encodes the entry, without a trailing line feed.
std::string file_line(const FileEntry& entry);
FileEntry parse_file_line(const Fields& fields, std::string_view backup_id, PackNames& names);

}  // namespace hot_backup
