#include "sidecar/contents/history/listing_reader.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/repository/stored_snapshot.hpp"
#include "sidecar/repository/stored_statistics.hpp"

#include <set>

namespace hot_backup {
namespace {

// Identifies an extent by location, not digest: an intact copy must not hide a corrupt one.
std::string extent_address(const BackedUpNode& node, const Extent& extent) {
    return node.repository->directory().native() + '\n' + extent.pack.text() + ' ' +
           std::to_string(extent.offset) + '\n';
}

void add_if_listing_file(auto& files, std::string_view path, std::optional<FileEntry> entry) {
    for (const auto wanted : {snapshot_path, statistics_path}) {
        if (path == wanted) {
            files[wanted] = std::move(entry);
            return;
        }
    }
}

// The lines are sorted, and the wanted ones follow those of the data directory.
void scan_list_backwards(auto& files, std::string_view text, const std::string& backup_id) {
    PackNames names;
    while (!text.empty()) {
        const auto begin = text.rfind('\n', text.size() - 2) + 1;
        const auto line = text.substr(begin);
        if (line.starts_with(R"({"file":"data/)")) {
            return;
        }
        if (const auto fields = parse_object(line); fields.has("gone")) {
            add_if_listing_file(files, fields.text("gone"), std::nullopt);
        } else {
            add_if_listing_file(files, fields.text("file"),
                                parse_file_line(fields, backup_id, names));
        }
        text = text.substr(0, begin);
    }
}

std::string catalogue_address(const BackupSet& backup, const FileEntry& metadata) {
    std::string address;
    for (const auto& extent : metadata.extents) {
        address += extent_address(backup.with_metadata(), extent);
    }
    for (const auto& queue : queues_of_missing_nodes(backup)) {
        address += checksum(queue.vhost).hex() + checksum(queue.name).hex();
    }
    return address;
}

QueueCatalogue read_catalogue(const BackupSet& backup, const FileEntry& metadata) {
    const auto& holder = backup.with_metadata();
    StoredSnapshot stored(*holder.repository, holder.backup, metadata);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    const auto lost = queues_of_missing_nodes(backup);
    std::vector<QueueCatalogue::Entry> entries;
    for (const auto& vhost : list_queues(snapshot, holder.summary.rabbitmq_version, {})) {
        for (const auto& queue : vhost.queues) {
            if (QueueName name{vhost.name, queue.statistics.name}; !lost.contains(name)) {
                entries.push_back({std::move(name), queue.type});
            }
        }
    }
    return QueueCatalogue(std::move(entries));
}

// Returns nothing if U+FFFD replacement made two names equal: the statistics may belong to either.
std::optional<std::size_t> sole_position(const QueueCatalogue& catalogue, const QueueName& name) {
    const auto position = catalogue.find(name);
    const auto& entries = catalogue.entries();
    return position && *position + 1 < entries.size() && entries[*position + 1].name == name
               ? std::nullopt
               : position;
}

// docs/internals/consistency.md, "Independent counts".
bool is_counted_at_flush(const AnyQueueType& type, const Summary& summary) {
    const auto version = RabbitmqVersion::of(summary.rabbitmq_version).value_or(RabbitmqVersion{});
    return summary.coverage &&
           (type != QueueType::quorum || version.major > 3 || version.minor >= 13);
}

RecordedDepth recorded_depth(const StoredQueue& queue, const Summary& summary) {
    using Basis = RecordedDepth::Basis;
    const auto& known = queue.statistics;
    if (!known.unflushed &&
        (known.held_persistent || known.transient_included || known.transient_omitted)) {
        return {Basis::flush,
                known.held_persistent.value_or(0) + known.transient_included.value_or(0)};
    }
    const auto messages = messages_of(queue);
    if (!messages) {
        return {};
    }
    // A flush does not record a count of zero. A stream's offsets do not lag.
    const bool is_current = known.last_offset || (*messages == 0 && !known.unflushed &&
                                                  is_counted_at_flush(queue.type, summary));
    // So a queue that was counted is empty, whatever the statistics still say. Its files decide,
    // because a quorum queue that did not respond looks the same.
    if (!is_current && !known.unflushed &&
        (queue.type == QueueType::classic || queue.type == QueueType::quorum) &&
        is_counted_at_flush(queue.type, summary) && summary.coverage->uncounted_queues == 0) {
        return {Basis::statistics, 0};
    }
    return {is_current ? Basis::flush : Basis::statistics, *messages};
}

// Compares two nodes' counts. A former leader may still have statistics of the queue, so a zero
// does not replace another number.
bool is_better_depth(const RecordedDepth& depth, const RecordedDepth& other) {
    return std::pair(depth.messages > 0, depth.basis) >= std::pair(other.messages > 0, other.basis);
}

}  // namespace

BackupListing ListingReader::read(const BackupSet& backup) {
    std::vector<Files> files;
    files.reserve(backup.nodes.size());
    for (const auto& node : backup.nodes) {
        files.push_back(find_files(node));
    }
    const auto& holder = backup.with_metadata();
    const auto& listed = files[backup.metadata][snapshot_path];
    const auto metadata =
        listed ? *listed : holder.repository->find_file(holder.backup, snapshot_path);
    BackupListing listing;
    listing.catalogue = catalogues_.get(catalogue_address(backup, metadata),
                                        [&] { return read_catalogue(backup, metadata); });
    listing.depths.resize(listing.catalogue->entries().size());
    for (std::size_t node = 0; node < files.size(); ++node) {
        if (const auto& statistics = files[node][statistics_path]) {
            add_depths(backup.nodes[node], *statistics, listing);
        }
    }
    return listing;
}

ListingReader::Files ListingReader::find_files(const BackedUpNode& node) {
    auto manifest = node.repository->read_manifest(node.backup);
    const auto& lists = manifest.lists();
    Files files;
    try {
        for (auto list = lists.rbegin(); list != lists.rend(); ++list) {
            for (const auto& extent : list->extents) {
                const auto found = list_extents_.get(extent_address(node, extent), [&] {
                    Files in_extent;
                    auto pack = node.repository->open_pack(extent.pack.text());
                    scan_list_backwards(in_extent, pack.read_content(extent), node.backup);
                    return in_extent;
                });
                files.insert(found->begin(), found->end());
            }
        }
    } catch (const std::runtime_error&) {
        files.clear();
    }
    if (files.empty()) {
        // The manifest's reader also handles the formats without lists, and corrupt lists.
        while (const auto entry = manifest.next_file()) {
            add_if_listing_file(files, entry->path, entry);
        }
    }
    return files;
}

void ListingReader::add_depths(const BackedUpNode& node, const FileEntry& file,
                               BackupListing& listing) {
    const auto& catalogue = *listing.catalogue;
    const auto& summary = node.summary;
    const auto key =
        catalogue.id() + summary.node +
        (summary.coverage ? '+' + std::to_string(summary.coverage->uncounted_queues) : "") + ' ' +
        summary.rabbitmq_version;
    const auto last = last_statistics_.find(key);
    Statistics statistics;
    for (FileReader reader(*node.repository, file, node.backup);
         const auto piece = reader.next();) {
        statistics.text += *piece;
    }
    const std::string_view text = statistics.text;
    for (std::size_t begin = 0; begin < text.size(); begin += statistics.lines.back().size + 1) {
        const auto source = text.substr(begin, text.find('\n', begin) - begin);
        const auto number = statistics.lines.size();
        Statistics::Line line{begin, source.size()};
        const auto* known = last && number < last->lines.size() ? &last->lines[number] : nullptr;
        if (known != nullptr && last->text.compare(known->begin, known->size, source) == 0) {
            line.position = known->position;
            line.depth = known->depth;
        } else {
            StoredQueue queue;
            queue.statistics = parse_statistics_line(source, number + 1);
            line.position =
                sole_position(catalogue, {queue.statistics.vhost, queue.statistics.name});
            if (line.position) {
                queue.type = catalogue.entries()[*line.position].type;
                line.depth = recorded_depth(queue, summary);
            }
        }
        if (line.position && is_better_depth(line.depth, listing.depths[*line.position])) {
            listing.depths[*line.position] = line.depth;
        }
        statistics.lines.push_back(line);
    }
    last_statistics_.put(key, std::move(statistics));
}

std::set<QueueName> queues_of_missing_nodes(const BackupSet& backup) {
    std::set<QueueName> lost;
    for (const AffectedQueue& queue : backup.affected) {
        if (queue.present == 0) {
            lost.insert({queue.vhost, queue.name});
        }
    }
    return lost;
}

}  // namespace hot_backup
