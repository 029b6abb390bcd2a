#include "sidecar/contents/history/listing_cache.hpp"

#include "sidecar/base/version.hpp"

namespace hot_backup {
namespace {

// An ID can be used again after a repository was rolled back, but not with the same instant and
// stamps. Another version of the program may derive other numbers.
std::string listing_key(const BackupOrigin& backup) {
    auto key = std::string(program_version) + ' ' + backup.id + ' ' + backup.identity + ' ' +
               std::to_string(backup.instant.time_since_epoch().count());
    for (const auto& [node, stamp] : backup.nodes) {
        key += ' ' + node + ' ' + stamp.instance + ' ' + std::to_string(stamp.sequence);
    }
    return key;
}

// An encrypted part must not be cached in plaintext because the first repository is unencrypted.
const Repository& cache_owner(const std::vector<Repository>& repositories) {
    const auto encrypted = std::ranges::find_if(
        repositories, [](const Repository& one) { return one.master_keys() != nullptr; });
    return encrypted != repositories.end() ? *encrypted : repositories.front();
}

}  // namespace

ListingCache::ListingCache(const std::vector<Repository>& repositories, ListingReader& reader,
                           const Path& directory)
    : repositories_(repositories),
      reader_(reader),
      entries_(cache_owner(repositories), directory / "history", configured_cache_limits()) {}

BackupListing ListingCache::read(const BackupOrigin& backup) {
    auto key = listing_key(backup);
    std::optional<BackupSet> parts;
    if (backup.of_cluster) {
        parts = find_backup_set(repositories_, backup.id);
        for (const auto& part : parts->unavailable) {
            key += " without " + part.node;
        }
    }
    if (const auto bytes = entries_.find(key)) {
        if (auto cached = BackupListing::decode(
                *bytes, [&](const std::string& id) { return find_catalogue(id); })) {
            return std::move(*cached);
        }
    }
    auto listing = reader_.read(parts ? *parts : find_backup_set(repositories_, backup.id));
    if (const auto& catalogue = *listing.catalogue; !catalogues_.find(catalogue.id())) {
        entries_.put(catalogue.id(), catalogue.text());
        catalogues_.put(catalogue.id(), catalogue);
    }
    entries_.put(key, listing.encode());
    return listing;
}

std::shared_ptr<const QueueCatalogue> ListingCache::find_catalogue(const std::string& id) {
    if (auto known = catalogues_.find(id)) {
        return known;
    }
    auto stored = QueueCatalogue::parse(entries_.find(id).value_or(""));
    return stored ? catalogues_.put(id, std::move(*stored)) : nullptr;
}

}  // namespace hot_backup
