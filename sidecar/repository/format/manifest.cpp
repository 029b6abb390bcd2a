#include "sidecar/repository/format/manifest.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/file_lists.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/summary_fields.hpp"

#include <algorithm>
#include <map>

namespace hot_backup {
namespace {

constexpr std::string_view manifest_format = "rabbitmq-hot-backup manifest";
// Of a backup of its own version 1, of a part of a cluster backup version 2: both have a line for
// each file. Version 3, of both, has lists.
constexpr unsigned version_of_part = 2;
constexpr unsigned version_with_lists = 3;

// Writing. Keys appear in the order of docs/internals/format.md.

OrderedJson to_json(const std::vector<Extent>& extents) {
    OrderedJson json = OrderedJson::array();
    for (const Extent& extent : extents) {
        json.push_back(to_json(extent));
    }
    return json;
}

OrderedJson to_json(const Summary& summary) {
    OrderedJson plugins = OrderedJson::array();
    for (const PluginVersion& plugin : summary.plugins) {
        plugins.push_back({{"name", plugin.name}, {"version", plugin.version}});
    }
    OrderedJson packs = OrderedJson::array();
    for (const PackSize& pack : summary.packs) {
        packs.push_back({{"name", pack.name}, {"bytes", pack.bytes}});
    }
    OrderedJson json{{"program", summary.program},
                     {"kind", summary.kind},
                     {"started", to_text(summary.started)},
                     {"finished", to_text(summary.finished)},
                     {"instant", to_text(summary.instant)},
                     {"node", summary.node},
                     {"cluster", summary.cluster},
                     {"rabbitmq_version", summary.rabbitmq_version},
                     {"erlang_version", summary.erlang_version},
                     {"plugin_version", summary.plugin_version},
                     {"plugins", plugins},
                     {"data_dir", summary.data_dir}};
    if (!summary.federation_name.empty()) {
        json["federation_name"] = summary.federation_name;
    }
    add_identity(json, summary.identity);
    add_stamp(json, summary.stamp);
    if (const auto& part = summary.part) {
        json["part"] = {{"cluster_backup", part->cluster_backup},
                        {"node", part->node},
                        {"metadata", part->metadata}};
    }
    if (has_metadata(summary)) {
        json["metadata"] = to_json(summary.metadata);
        json["counts"] = to_json(summary.counts);
    }
    add_message_fields(json, summary);
    if (summary.cut) {
        json["cut"] = to_json(*summary.cut);
    }
    if (summary.not_bootable) {
        json["not_bootable"] = *summary.not_bootable;
    }
    json["files"] = summary.files;
    json["bytes"] = summary.bytes;
    json["stored_bytes"] = summary.stored_bytes;
    json["packs"] = std::move(packs);
    if (summary.shared_bytes) {
        json["shared_bytes"] = *summary.shared_bytes;
    }
    if (const auto& original = summary.relocated) {
        json["relocated"] = {{"xxh3_128", original->digest.hex()}, {"bytes", original->bytes}};
    }
    for (const LogEvent& event : summary.log) {
        json["log"].push_back(to_json(event));
    }
    return json;
}

// Reading. Everything throws BadField.

std::vector<Extent> parse_extents(const std::vector<JsonValue>& json, PackNames& names) {
    std::vector<Extent> extents;
    for (const JsonValue& extent : json) {
        extents.push_back(parse_extent(Fields(extent), names));
        if (const auto problem = problem_of(extents.back()); !problem.empty()) {
            throw BadField(problem);
        }
    }
    return extents;
}

std::vector<FileList> parse_lists(const Fields& fields) {
    std::vector<FileList> lists;
    PackNames names;
    for (const JsonValue& json : fields.array("lists")) {
        const Fields list(json);
        lists.push_back({list.number("lines"), parse_extents(list.array("extents"), names),
                         parse_extents(list.array("copy"), names)});
        if (lists.back().extents.empty() ||
            lists.back().extents.size() != lists.back().copy.size()) {
            throw BadField("a file list has no copy of the same length");
        }
    }
    return lists;
}

std::vector<PackUse> parse_uses(const Fields& fields) {
    std::vector<PackUse> uses;
    for (const JsonValue& use : fields.array("uses")) {
        const auto pair = use.items();
        if (pair.size() != 2 || !is_pack_name(pair[0].text().value_or("")) || !pair[1].number()) {
            throw BadField("\"uses\" is not a list of packs and sizes");
        }
        uses.push_back({std::string(*pair[0].text()), *pair[1].number()});
    }
    return uses;
}

std::vector<PackSize> read_packs(const Fields& fields, std::string_view backup_id) {
    std::vector<PackSize> packs;
    for (const JsonValue& json : fields.array("packs")) {
        const Fields pack(json);
        packs.push_back({pack.text("name"), pack.number("bytes")});
        if (!is_pack_name(packs.back().name)) {
            throw BadField("invalid pack name \"" + packs.back().name + "\"");
        }
        if (backup_of_pack(packs.back().name) != backup_id) {
            throw BadField("pack \"" + packs.back().name + "\" belongs to another backup");
        }
    }
    return packs;
}

PartSummary read_part(const Fields& fields, std::string_view backup_id) {
    PartSummary part{fields.text("cluster_backup"), fields.text("node"),
                     fields.boolean("metadata")};
    if (!is_backup_id(part.cluster_backup) || part.cluster_backup >= backup_id) {
        throw BadField("\"" + part.cluster_backup +
                       "\" is not a valid cluster backup ID for this part");
    }
    return part;
}

Summary read_summary(const Fields& fields, std::string_view backup_id) {
    Summary summary;
    read_common_fields(fields, summary);
    summary.kind = fields.text("kind");
    summary.node = fields.text("node");
    summary.stamp = read_stamp(fields);
    summary.erlang_version = fields.text("erlang_version");
    for (const JsonValue& json : fields.array("plugins")) {
        const Fields plugin(json);
        summary.plugins.push_back({plugin.text("name"), plugin.text("version")});
    }
    summary.data_dir = fields.text("data_dir");
    if (fields.has("federation_name")) {
        summary.federation_name = fields.text("federation_name");
    }
    if (summary.kind == part_kind) {
        summary.part = read_part(fields.object("part"), backup_id);
    }
    if (has_metadata(summary)) {
        summary.metadata = read_metadata(fields.object("metadata"));
        summary.counts = read_counts(fields.object("counts"));
    }
    if (fields.has("cut")) {
        summary.cut = read_cut(fields.object("cut"));
    }
    if (fields.has("not_bootable")) {
        summary.not_bootable = fields.text("not_bootable");
    }
    summary.packs = read_packs(fields, backup_id);
    if (fields.has("shared_bytes")) {
        summary.shared_bytes = fields.number("shared_bytes");
    }
    if (fields.has("relocated")) {
        const auto original = fields.object("relocated");
        summary.relocated = {original.digest("xxh3_128"), original.number("bytes")};
    }
    return summary;
}

}  // namespace

Timestamp oldest_read(const BackupSummary& summary) {
    if (!summary.coverage || !summary.coverage->transient_requested) {
        return summary.instant;
    }
    // Versions before 3.0 did not record the start of the export.
    return std::min(summary.instant, summary.coverage->transient_read.value_or(summary.started));
}

std::optional<std::uint64_t> estimate_messages(const BackupSummary& summary) {
    if (summary.coverage && summary.coverage->included) {
        return summary.coverage->included;
    }
    if (!summary.messages) {
        return std::nullopt;
    }
    const std::uint64_t held = summary.messages->ready + summary.messages->unacknowledged;
    return held - std::min(held, summary.coverage ? summary.coverage->transient_omitted : 0);
}

bool has_metadata(const Summary& summary) {
    return !summary.part || summary.part->metadata;
}

std::uint64_t new_bytes(const Summary& summary) {
    std::uint64_t bytes = summary.shared_bytes.value_or(0);
    for (const PackSize& pack : summary.packs) {
        bytes += pack.bytes - std::min(pack.bytes, pack_header_size);
    }
    return bytes;
}

std::string summary_text(const Summary& summary) {
    return to_line(to_json(summary));
}

Summary parse_summary(std::string_view text, std::string_view backup_id) {
    const Fields json = parse_object(text);
    return read_summary(json, backup_id);
}

std::optional<ManifestHead> parse_manifest_head(std::string_view line) {
    try {
        const Fields fields = parse_object(line);
        if (fields.text("format") != manifest_format) {
            return std::nullopt;
        }
        ManifestHead head;
        if (fields.has("node")) {
            head.node = fields.text("node");
        }
        if (fields.has("cluster_backup") || fields.number("version") == version_of_part) {
            // It becomes a name of files.
            head.cluster_backup = fields.text("cluster_backup");
            if (!is_backup_id(head.cluster_backup)) {
                return std::nullopt;
            }
        }
        return head;
    } catch (const BadField&) {
        return std::nullopt;
    }
}

std::vector<PackUse> uses_of(const std::map<std::string, std::uint64_t>& bytes) {
    std::vector<PackUse> uses;
    for (const auto& [pack, size] : bytes) {
        uses.push_back({pack, size});
    }
    return uses;
}

Digest write_manifest(OpenFile& file, std::string_view backup_id, const Summary& summary,
                      const std::vector<FileList>& lists, const std::vector<PackUse>& uses) {
    ChecksummedTextWriter text(file);
    OrderedJson first{{"format", manifest_format},
                      {"version", version_with_lists},
                      {"backup", backup_id},
                      {"node", summary.node}};
    if (summary.part) {
        first["cluster_backup"] = summary.part->cluster_backup;
    }
    text.write_line(to_line(first));
    text.write_line(to_line(OrderedJson{{"summary", to_json(summary)}}));
    OrderedJson third{{"lists", OrderedJson::array()}};
    for (const FileList& list : lists) {
        third["lists"].push_back({{"lines", list.lines},
                                  {"extents", to_json(list.extents)},
                                  {"copy", to_json(list.copy)}});
    }
    text.write_line(to_line(third));
    OrderedJson fourth{{"uses", OrderedJson::array()}};
    for (const PackUse& use : uses) {
        fourth["uses"].push_back(OrderedJson::array({use.pack, use.bytes}));
    }
    text.write_line(to_line(fourth));
    return text.seal();
}

ManifestReader::ManifestReader(FileSystem& file_system, const Path& path, std::string backup_id)
    : ManifestReader(file_system, ChecksummedTextReader(file_system, path), std::move(backup_id)) {}

ManifestReader::ManifestReader(FileSystem& file_system, ChecksummedTextReader text,
                               std::string backup_id)
    : file_system_(&file_system), text_(std::move(text)), backup_id_(std::move(backup_id)) {
    try {
        const Fields head =
            parse_object(read_format_line(text_, manifest_format, version_with_lists));
        if (head.text("backup") != backup_id_) {
            throw BadField("it is the manifest of another backup");
        }
        const Fields second = parse_object(next_line("summary"));
        summary_ = read_summary(second.object("summary"), backup_id_);
        const auto version = head.number("version");
        has_lists_ = version == version_with_lists;
        if (!has_lists_ && summary_.part.has_value() != (version == version_of_part)) {
            throw BadField("its format version does not match its kind");
        }
        if (summary_.part.has_value() != head.has("cluster_backup") ||
            (summary_.part && summary_.part->cluster_backup != head.text("cluster_backup"))) {
            throw BadField("its lines name two cluster backups");
        }
        if (has_lists_ && head.text("node") != summary_.node) {
            throw BadField("its lines name two nodes");
        }
    } catch (const BadField& bad) {
        throw text_.damaged(bad.what());
    }
}

std::vector<PackUse> read_uses(FileSystem& file_system, const Path& path,
                               const std::string& backup_id) {
    ChecksummedTextReader text(file_system, path);
    try {
        const Fields head =
            parse_object(read_format_line(text, manifest_format, version_with_lists));
        if (head.number("version") == version_with_lists && head.text("backup") == backup_id) {
            text.next_line();  // the summary
            text.next_line();  // the lists
            return parse_uses(parse_object(text.next_line().value_or("")));
        }
    } catch (const BadField& bad) {
        throw text.damaged(bad.what());
    }
    return ManifestReader(file_system, path, backup_id).uses();
}

std::string_view ManifestReader::next_line(const char* what) {
    const auto line = text_.next_line();
    if (!line) {
        throw BadField(std::string("it has no ") + what);
    }
    return *line;
}

void ManifestReader::read_lists() {
    if (uses_ || !has_lists_) {
        return;
    }
    try {
        const Fields third = parse_object(next_line("file lists"));
        lists_ = parse_lists(third);
        const Fields fourth = parse_object(next_line("list of required packs"));
        uses_ = parse_uses(fourth);
    } catch (const BadField& bad) {
        throw text_.damaged(bad.what());
    }
}

const std::vector<FileList>& ManifestReader::lists() {
    read_lists();
    return lists_;
}

std::vector<PackUse> ManifestReader::uses() {
    read_lists();
    if (has_lists_) {
        return *uses_;
    }
    std::map<std::string, std::uint64_t> bytes;
    while (const auto entry = next_file()) {
        for (const Extent& extent : entry->extents) {
            bytes[extent.pack] += extent.stored_size();
        }
    }
    return uses_of(bytes);
}

FileListsReader ManifestReader::open_lists(std::vector<FileList> lists) const {
    const Path packs = path().parent_path().parent_path() / "packs";
    return {[file_system = file_system_, packs](const std::string& name) {
                return PackReader(*file_system, packs / (name + ".pack"), name);
            },
            std::move(lists), backup_id_};
}

std::optional<ListedFile> ManifestReader::read_file() {
    if (has_lists_ && !reader_) {
        reader_ = open_lists(lists_);
    }
    if (has_lists_) {
        return reader_->next();
    }
    const auto line = text_.next_line();
    return line ? std::optional(ListedFile{parse_file_line(parse_object(*line), backup_id_, names_),
                                           false, 0})
                : std::nullopt;
}

std::optional<ListedFile> ManifestReader::next_listed() {
    read_lists();
    try {
        auto file = read_file();
        if (!file) {
            check_totals();
            return std::nullopt;
        }
        const FileEntry& entry = file->entry;
        if (!last_path_.empty() && entry.path <= last_path_) {
            throw BadField("\"" + entry.path + "\" is out of order");
        }
        last_path_ = entry.path;
        if (!file->gone) {
            add_to_totals(entry);
        }
        return file;
    } catch (...) {
        rethrow_list_error();
    }
}

void ManifestReader::add_to_totals(const FileEntry& entry) {
    ++files_;
    bytes_ += entry.size;
    stored_bytes_ += entry.stored_size();
}

void ManifestReader::check_totals() const {
    if (files_ != summary_.files || bytes_ != summary_.bytes ||
        stored_bytes_ != summary_.stored_bytes) {
        throw BadField("its files do not add up to its summary");
    }
}

void ManifestReader::rethrow_list_error() const {
    try {
        throw;
    } catch (const BadField& bad) {
        throw text_.damaged(bad.what());
    } catch (const Error& error) {
        // A deletion removes the manifest before the lists.
        if ((is_damage(error) || error.code() == ErrorCode::not_found) &&
            !file_system_->status(path())) {
            throw Error(ErrorCode::not_found,
                        "backup " + backup_id_ + " was deleted while it was read",
                        "Run `list` to see the remaining backups, or use `latest`.");
        }
        if (error.code() == ErrorCode::not_found) {
            throw text_.damaged(std::string("a file list is missing: ") + error.what());
        }
        throw;
    }
}

std::optional<FileEntry> ManifestReader::next_file() {
    while (auto file = next_listed()) {
        if (!file->gone) {
            return std::move(file->entry);
        }
    }
    return std::nullopt;
}

}  // namespace hot_backup
