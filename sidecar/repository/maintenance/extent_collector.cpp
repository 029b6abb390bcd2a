#include "sidecar/repository/maintenance/extent_collector.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/format/needed_extents.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

void remove_duplicates(std::vector<Extent>& extents) {
    const auto key = [](const Extent& extent) {
        return std::tuple(extent.offset, extent.stored_size(), extent.stored_digest().bytes);
    };
    std::ranges::sort(extents, {}, key);
    const auto duplicates = std::ranges::unique(extents, {}, key);
    extents.resize(extents.size() - duplicates.size());
}

}  // namespace

ExtentCollector::ExtentCollector(const Repository& repository,
                                 const std::vector<std::string>& packs)
    : repository_(repository) {
    for (const std::string& pack : packs) {
        packs_.try_emplace(pack);
    }
}

void ExtentCollector::collect(const Extent& extent) {
    const auto pack = packs_.find(extent.pack.text());
    if (pack == packs_.end()) {
        return;
    }
    auto& [extents, distinct] = pack->second;
    extents.push_back(extent);
    if (extents.size() > 2 * distinct + 1000) {
        remove_duplicates(extents);
        distinct = extents.size();
    }
}

ExtentCollector::ParsedList ExtentCollector::parse(const FileList& list, bool is_first,
                                                   const std::string& manifest_id) const {
    ParsedList parsed{list, {}, {}};
    // The copy has a small pack to itself, which can be cached. The manifest has its digest, so a
    // cache cannot change what is read.
    FileList source = list;
    if (is_in_store(repository_.directory()) && !list.copy.empty()) {
        std::swap(source.extents, source.copy);
    }
    const auto open_pack = [&](const std::string& name) {
        const bool is_copy = !list.copy.empty() && list.copy.front().pack == name;
        return repository_.open_pack(
            name, is_copy ? PackReader::From::local_copy : PackReader::From::cache);
    };
    try {
        FileListsReader files(open_pack, {source}, manifest_id);
        while (auto file = files.next()) {
            const Digest path = checksum(file->entry.path);
            if (!is_first) {
                parsed.paths.push_back(path);
            }
            auto& extents = file->entry.extents;
            std::erase_if(extents, [&](const Extent& extent) {
                return !packs_.contains(extent.pack.text());
            });
            if (!extents.empty()) {
                parsed.pending.push_back({path, std::move(extents)});
            }
        }
    } catch (const BadField& bad) {
        throw Error(ErrorCode::damaged,
                    "a file list of backup " + manifest_id + " is corrupt: " + bad.what());
    }
    std::ranges::sort(parsed.paths, {}, &Digest::bytes);
    return parsed;
}

std::vector<ExtentCollector::ParsedList>& ExtentCollector::lists_of(ManifestReader& manifest) {
    const auto collect_one = [this](const Extent& extent) { collect(extent); };
    const auto& lists = manifest.lists();
    auto& parsed = lists_[manifest.summary().node];
    parsed.erase(std::ranges::mismatch(parsed, lists, {}, &ParsedList::list).in1, parsed.end());
    for (auto list = lists.begin() + std::ssize(parsed); list != lists.end(); ++list) {
        std::ranges::for_each(list->extents, collect_one);
        std::ranges::for_each(list->copy, collect_one);
    }
    while (parsed.size() < lists.size()) {
        parsed.push_back(parse(lists[parsed.size()], parsed.empty(), manifest.backup_id()));
    }
    return parsed;
}

bool ExtentCollector::is_superseded(const File& file, std::span<const ParsedList> later) {
    return std::ranges::any_of(later, [&](const ParsedList& list) {
        return std::ranges::binary_search(list.paths, file.path.bytes, {}, &Digest::bytes);
    });
}

void ExtentCollector::add(const std::string& manifest_id) {
    const auto collect_one = [this](const Extent& extent) { collect(extent); };
    auto manifest = repository_.read_manifest(manifest_id);
    if (manifest.lists().empty()) {
        read_extents(manifest, collect_one);
        return;
    }
    auto& parsed = lists_of(manifest);
    for (auto list = parsed.begin(); list != parsed.end(); ++list) {
        std::erase_if(list->pending, [&](const File& file) {
            const bool superseded = is_superseded(file, {list + 1, parsed.end()});
            if (!superseded) {
                std::ranges::for_each(file.extents, collect_one);
            }
            return !superseded;
        });
    }
}

bool ExtentCollector::names_any(const std::string& manifest_id,
                                const std::function<bool(const Extent&)>& is_wanted) {
    auto manifest = repository_.read_manifest(manifest_id);
    bool found = false;
    if (manifest.lists().empty()) {
        read_extents(manifest, [&](const Extent& extent) { found = found || is_wanted(extent); });
        return found;
    }
    const auto has_wanted = [&](const std::vector<Extent>& extents) {
        return std::ranges::any_of(extents, std::cref(is_wanted));
    };
    const auto& parsed = lists_of(manifest);
    for (auto list = parsed.begin(); list != parsed.end() && !found; ++list) {
        found =
            has_wanted(list->list.extents) || has_wanted(list->list.copy) ||
            std::ranges::any_of(list->pending, [&](const File& file) {
                return has_wanted(file.extents) && !is_superseded(file, {list + 1, parsed.end()});
            });
    }
    return found;
}

std::vector<Extent> ExtentCollector::take(const std::string& pack) {
    auto extents = std::move(packs_.at(pack).extents);
    remove_duplicates(extents);
    return extents;
}

}  // namespace hot_backup
