#include "sidecar/repository/maintenance/live_packs.hpp"

#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/needed_extents.hpp"

#include <algorithm>

namespace hot_backup {

LivePacks::LivePacks(const Repository& repository, std::vector<std::string> manifests)
    : repository_(repository),
      manifests_(std::move(manifests)),
      one_history_(repository.version() <= usual_repository_version) {}

LivePacks::Ids::const_iterator LivePacks::first_after(const std::string& pack) const {
    return std::upper_bound(manifests_.begin(), manifests_.end(), backup_of_pack(pack));
}

const LivePacks::Ids& LivePacks::next_of_each(const std::string& pack) {
    const auto first = first_after(pack);
    const auto [known, is_new] = next_.try_emplace(first);
    if (!is_new || first == manifests_.end()) {
        return known->second;
    }
    if (nodes_.empty()) {
        nodes_.resize(manifests_.size());
        for_each_index(
            nodes_.size(), repository_.file_system().reads_at_once(),
            [&](std::size_t index) { nodes_[index] = repository_.node_of(manifests_[index]); });
        all_nodes_.insert(nodes_.begin(), nodes_.end());
    }
    std::set<std::string_view> seen;
    for (auto id = first; id != manifests_.end() && seen.size() < all_nodes_.size(); ++id) {
        const std::string& node = nodes_[static_cast<std::size_t>(id - manifests_.begin())];
        if (node.empty() || !one_history_ || seen.insert(node).second) {
            known->second.push_back(*id);
        }
    }
    return known->second;
}

LivePacks::Answer LivePacks::ask(const std::string& pack) {
    // Each backup asks, and mostly one of the next few manifests says yes. That spares it a look
    // at all the others.
    constexpr std::ptrdiff_t nodes_of_a_cluster = 7;
    const auto first = first_after(pack);
    for (auto id = first; id != manifests_.end() && id - first < nodes_of_a_cluster; ++id) {
        if (const Uses* uses = uses_of(*id); uses != nullptr && uses->contains(pack)) {
            return Answer::yes;
        }
    }
    Answer answer = Answer::no;
    for (const std::string& id : next_of_each(pack)) {
        const Uses* uses = uses_of(id);
        if (uses == nullptr) {
            answer = Answer::unknown;
        } else if (uses->contains(pack)) {
            return Answer::yes;
        }
    }
    return answer;
}

std::uint64_t LivePacks::bytes_of(const std::string& pack) {
    std::uint64_t bytes = 0;
    for (const std::string& id : next_of_each(pack)) {
        if (const Uses* uses = uses_of(id); uses != nullptr && uses->contains(pack)) {
            bytes = std::max(bytes, uses->at(pack));
        }
    }
    return bytes;
}

RangesByPack LivePacks::ranges_of(const std::vector<std::string>& packs) {
    RangesByPack ranges;
    std::map<std::string, std::vector<std::string>> packs_by_user;
    for (const std::string& pack : packs) {
        ranges.try_emplace(pack);
        for (const std::string& id : next_of_each(pack)) {
            if (const Uses* uses = uses_of(id); uses == nullptr || uses->contains(pack)) {
                packs_by_user[id].push_back(pack);
            }
        }
    }
    for (const auto& [id, used] : packs_by_user) {
        try {
            auto manifest = repository_.read_manifest(id);
            read_extents(manifest, [&](const Extent& extent) {
                if (const auto pack = ranges.find(extent.pack.text()); pack != ranges.end()) {
                    pack->second.push_back({extent.offset, extent.stored_size()});
                }
            });
        } catch (const Error&) {
            for (const std::string& pack : used) {
                ranges.erase(pack);  // it may need any part of them
            }
        }
        for (auto& [pack, needed] : ranges) {
            needed = joined(std::move(needed));
        }
    }
    return ranges;
}

const LivePacks::Uses* LivePacks::uses_of(const std::string& id) {
    const auto [known, is_new] = uses_.try_emplace(id);
    if (is_new) {
        try {
            Uses packs;
            for (PackUse& use : repository_.read_manifest(id).uses()) {
                packs.emplace(std::move(use.pack), use.bytes);
            }
            known->second = std::move(packs);
        } catch (const Error&) {
            // `verify` says what is wrong with it.
        }
    }
    return known->second ? &*known->second : nullptr;
}

}  // namespace hot_backup
