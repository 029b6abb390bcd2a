#include "sidecar/repository/format/file_line.hpp"

#include <algorithm>
#include <charconv>
#include <format>

namespace hot_backup {
namespace {

std::string mode_text(std::uint32_t mode) {
    return std::format("{:04o}", mode);
}

std::uint32_t read_mode(const Fields& fields) {
    const std::string text = fields.text("mode");
    std::uint32_t mode = 0;
    const char* end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, mode, 8);
    if (error != std::errc{} || stop != end || mode > 07777) {
        throw BadField("\"mode\" is not an octal number of permission bits");
    }
    return mode;
}

FileState read_state(const Fields& fields) {
    const auto numbers = fields.array("state");
    const auto at = [&](std::size_t index) {
        const auto number = numbers.size() == 5 ? numbers[index].number() : std::nullopt;
        if (!number) {
            throw BadField("\"state\" is not five numbers");
        }
        return *number;
    };
    return {at(0), at(1), at(2), at(3), at(4)};
}

}  // namespace

const PackName& PackNames::share(const std::string& text) {
    if (last_ == nullptr || last_->text() != text) {
        last_ = &names_.try_emplace(text, text).first->second;
    }
    return *last_;
}

OrderedJson to_json(const Extent& extent) {
    OrderedJson json{{"pack", extent.pack.text()},
                     {"offset", extent.offset},
                     {"size", extent.size},
                     {"xxh3_128", extent.digest.hex()}};
    if (extent.encoding) {
        json["codec"] = extent.encoding->codec;
        json["stored"] = extent.encoding->stored;
        json["stored_xxh3_128"] = extent.encoding->stored_digest.hex();
    }
    return json;
}

Extent parse_extent(const Fields& fields, PackNames& names) {
    Extent extent;
    extent.pack = names.share(fields.text("pack"));
    extent.offset = fields.number("offset", INT64_MAX - max_stored_size);
    extent.size = fields.number("size", max_extent_size);
    extent.digest = fields.digest("xxh3_128");
    if (fields.has("codec")) {
        extent.encoding = std::make_shared<const Extent::Encoding>(
            Extent::Encoding{fields.text("codec"), fields.number("stored", max_stored_size),
                             fields.digest("stored_xxh3_128")});
    }
    return extent;
}

std::string file_line(const FileEntry& entry) {
    OrderedJson json{{"file", entry.path}, {"kind", entry.kind}, {"size", entry.size}};
    if (!entry.target.empty()) {
        json["target"] = entry.target;
    }
    if (entry.origin) {
        json["origin"] = entry.origin->path;
        json["mode"] = mode_text(entry.origin->mode);
        json["mtime"] = to_text(entry.origin->mtime);
    }
    if (const auto& state = entry.state) {
        json["state"] = {state->device, state->inode, state->birth_ns, state->mtime_ns,
                         state->ctime_ns};
    }
    json["extents"] = OrderedJson::array();
    for (const Extent& extent : entry.extents) {
        json["extents"].push_back(to_json(extent));
    }
    return to_line(json);
}

FileEntry parse_file_line(const Fields& fields, std::string_view backup_id, PackNames& names) {
    FileEntry entry;
    entry.path = fields.text("file");
    entry.kind = fields.text("kind");
    entry.size = fields.number("size");
    if (fields.has("target")) {
        entry.target = fields.text("target");
    }
    if (fields.has("origin")) {
        entry.origin = Origin{fields.text("origin"), read_mode(fields), fields.time("mtime")};
    }
    if (fields.has("state")) {
        entry.state = read_state(fields);
    }
    const auto extents = fields.array("extents");
    entry.extents.reserve(extents.size());
    for (const JsonValue& extent : extents) {
        entry.extents.push_back(parse_extent(Fields(extent), names));
    }
    if (const std::string problem = problem_of(entry, backup_id); !problem.empty()) {
        throw BadField(problem);
    }
    return entry;
}

}  // namespace hot_backup
