#include "sidecar/contents/history/backup_listing.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/json_value.hpp"

namespace hot_backup {

QueueCatalogue::QueueCatalogue(std::vector<Entry> entries) : entries_(std::move(entries)) {
    auto json = OrderedJson::array();
    for (const auto& [name, type] : entries_) {
        json.push_back(OrderedJson::array({name.vhost, name.name, type.name()}));
    }
    text_ = to_line(json);
    id_ = checksum(text_).hex();
}

std::optional<QueueCatalogue> QueueCatalogue::parse(std::string_view text) {
    const auto json = JsonValue::parse(text);
    if (!json || !json->is_array()) {
        return std::nullopt;
    }
    std::vector<Entry> entries;
    for (const auto& item : json->items()) {
        const auto fields = item.items();
        if (fields.size() != 3 || !fields[0].text() || !fields[1].text() || !fields[2].text()) {
            return std::nullopt;
        }
        entries.push_back({{std::string(*fields[0].text()), std::string(*fields[1].text())},
                           AnyQueueType::from_name(*fields[2].text())});
    }
    return QueueCatalogue(std::move(entries));
}

std::optional<std::size_t> QueueCatalogue::find(const QueueName& name) const {
    const auto found = std::ranges::lower_bound(entries_, name, {}, &Entry::name);
    return found != entries_.end() && found->name == name
               ? std::optional(static_cast<std::size_t>(found - entries_.begin()))
               : std::nullopt;
}

StoredQueue BackupListing::queue(std::size_t position) const {
    const auto& [name, type] = catalogue->entries()[position];
    StoredQueue stored;
    stored.type = type;
    stored.statistics.vhost = name.vhost;
    stored.statistics.name = name.name;
    if (depths[position].basis != RecordedDepth::Basis::unknown) {
        stored.statistics.ready = depths[position].messages;
    }
    return stored;
}

// Listing ::= CatalogueId:256 (Basis:8 Messages:64)*
std::string BackupListing::encode() const {
    std::string bytes = catalogue->id();
    for (const auto& [basis, messages] : depths) {
        bytes += static_cast<char>(basis);
        append_big_endian(bytes, messages, 8);
    }
    return bytes;
}

std::optional<BackupListing> BackupListing::decode(std::string_view bytes,
                                                   const FindCatalogue& find) {
    constexpr std::size_t id_size = 32;
    constexpr std::size_t depth_size = 9;
    BackupListing listing{find(std::string(bytes.substr(0, id_size))), {}};
    if (!listing.catalogue ||
        bytes.size() != id_size + depth_size * listing.catalogue->entries().size()) {
        return std::nullopt;
    }
    listing.depths.reserve(listing.catalogue->entries().size());
    for (std::size_t at = id_size; at < bytes.size(); at += depth_size) {
        listing.depths.push_back(
            {static_cast<RecordedDepth::Basis>(bytes[at]), load_big_endian<8>(&bytes[at + 1])});
    }
    return listing;
}

}  // namespace hot_backup
