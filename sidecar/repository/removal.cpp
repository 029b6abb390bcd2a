#include "sidecar/repository/removal.hpp"

#include "sidecar/repository/needed_extents.hpp"
#include "sidecar/repository/thin_out.hpp"

#include <algorithm>

namespace hot_backup {

Removal::Removal(const Repository& repository, const Lock& lock)
    : repository_(repository), lock_(lock), before_(repository) {}

bool Removal::withdraw(std::string_view backup_id) {
    auto manifests = repository_.parts_here(backup_id);
    if (manifests.empty()) {
        manifests.emplace_back(backup_id);
    }
    std::vector<Run> gone;
    for (const std::string& id : manifests) {
        gone.push_back(examine(id));
    }
    if (!repository_.withdraw(lock_, backup_id)) {
        return false;
    }
    withdrawn_.insert(manifests.begin(), manifests.end());
    for (Run& run : gone) {
        add(std::move(run));
    }
    return true;
}

Removal::Run Removal::examine(const std::string& manifest_id) const {
    Run run{repository_.node_of(manifest_id), manifest_id, manifest_id, {}};
    try {
        auto manifest = repository_.read_manifest(manifest_id);
        read_extents(manifest, [&](const Extent& extent) {
            run.extents[extent.pack][extent.offset] = extent.stored_size();
        });
    } catch (const Error&) {
        // What it had to itself goes with its packs.
        run.extents.clear();
    }
    return run;
}

void Removal::add(Run gone) {
    const auto before = before_.before(gone.first, gone.node);
    const auto run = std::ranges::find_if(
        runs_, [&](const Run& known) { return known.node == gone.node && known.last == before; });
    if (run == runs_.end()) {
        runs_.push_back(std::move(gone));
        return;
    }
    run->last = gone.last;
    for (auto& [pack, extents] : gone.extents) {
        run->extents[pack].merge(extents);
    }
}

void Removal::forget(const std::string& manifest_id, Extents& extents) const {
    auto manifest = repository_.read_manifest(manifest_id);
    read_extents(manifest, [&](const Extent& extent) {
        if (const auto pack = extents.find(extent.pack); pack != extents.end()) {
            pack->second.erase(extent.offset);
        }
    });
}

// What an archive cut down has other places, and nothing to give back.
bool Removal::has_whole_pack(const std::string& name) const {
    try {
        return !repository_.open_pack(name).is_cut_down();
    } catch (const Error&) {
        return false;
    }
}

std::optional<std::uint64_t> Removal::give_back(Run& run) const {
    std::erase_if(run.extents, [&](const auto& pack) { return !has_whole_pack(pack.first); });
    std::string before = before_.before(run.first, run.node);
    while (withdrawn_.contains(before)) {
        before = before_.before(before, run.node);
    }
    std::string after = before_.after(run.last, run.node);
    while (withdrawn_.contains(after)) {
        after = before_.after(after, run.node);
    }
    try {
        for (const std::string& id : before_.concerned(before, after, run.node)) {
            if (!withdrawn_.contains(id) && !run.extents.empty()) {
                forget(id, run.extents);
            }
        }
    } catch (const Error&) {
        return 0;  // it cannot be read, and may need anything
    }
    std::uint64_t bytes = 0;
    for (const auto& [pack, extents] : run.extents) {
        std::vector<ByteRange> ranges;
        for (const auto& [offset, size] : extents) {
            if (!ranges.empty() && ranges.back().offset + ranges.back().size == offset) {
                ranges.back().size += size;
            } else {
                ranges.push_back({offset, size});
            }
            bytes += size;
        }
        lock_.throw_unless_held();
        if (!ranges.empty() &&
            !repository_.file_system().give_back(repository_.pack_path(pack), ranges)) {
            return std::nullopt;
        }
    }
    return bytes;
}

Repository::Swept Removal::finish() {
    auto swept = repository_.sweep(lock_);
    if (!repository_.file_system().has_holes()) {
        swept.bytes += thin_out(repository_, lock_);
        return swept;
    }
    // A manifest that cannot be read may need anything.
    if (before_.all_readable()) {
        for (Run& run : runs_) {
            const auto bytes = give_back(run);
            if (!bytes) {
                swept.bytes += thin_out(repository_, lock_);
                break;
            }
            swept.bytes += *bytes;
        }
    }
    return swept;
}

}  // namespace hot_backup
