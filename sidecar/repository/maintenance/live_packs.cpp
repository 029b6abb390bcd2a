#include "sidecar/repository/maintenance/live_packs.hpp"

#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/maintenance/extent_collector.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {

LivePacks::LivePacks(const Repository& repository, std::vector<std::string> manifests)
    : repository_(repository),
      manifests_(std::move(manifests)),
      is_read_(manifests_.size()),
      all_read_from_(manifests_.size()) {}

std::size_t LivePacks::first_user(const std::string& pack) const {
    return static_cast<std::size_t>(
        std::lower_bound(manifests_.begin(), manifests_.end(), backup_of_pack(pack)) -
        manifests_.begin());
}

bool LivePacks::has_owner(const std::string& pack) const {
    return std::binary_search(manifests_.begin(), manifests_.end(), backup_of_pack(pack));
}

bool LivePacks::has_unreadable_user(const std::string& pack) const {
    return last_unreadable_ && *last_unreadable_ >= first_user(pack);
}

void LivePacks::read(std::size_t begin, std::size_t end) {
    std::vector<std::size_t> unread;
    for (std::size_t index = begin; index < std::min(end, all_read_from_); ++index) {
        if (!is_read_[index]) {
            is_read_[index] = true;
            unread.push_back(index);
        }
    }
    FileSystem& file_system = repository_.file_system();
    std::mutex mutex;
    for_each_index(unread.size(), file_system.reads_at_once(), [&](std::size_t number) {
        const std::size_t index = unread[number];
        const std::string& id = manifests_[index];
        try {
            const auto uses = read_uses(file_system, repository_.manifest_path(id), id);
            const std::lock_guard lock(mutex);
            for (const PackUse& one : uses) {
                Use& use = uses_[one.pack];
                use.most_bytes = std::max(use.most_bytes, one.bytes);
                use.users.push_back(index);
            }
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            const std::lock_guard lock(mutex);
            last_unreadable_ = std::max(last_unreadable_.value_or(index), index);
        }
    });
    if (end >= all_read_from_) {
        all_read_from_ = std::min(all_read_from_, begin);
    }
}

std::uint64_t LivePacks::bytes_of(const std::string& pack, std::uint64_t enough) {
    // Usually one of the next few manifests settles it.
    constexpr std::size_t nodes_of_a_cluster = 7;
    const std::size_t first = first_user(pack);
    const Use& use = uses_[pack];
    for (std::size_t next = first; next < first + nodes_of_a_cluster && use.most_bytes < enough;
         ++next) {
        read(next, next + 1);
    }
    if (use.most_bytes < enough) {
        read(first, manifests_.size());
    }
    return use.most_bytes;
}

LivePacks::Answer LivePacks::ask(const std::string& pack) {
    if (has_owner(pack) || bytes_of(pack, 1) > 0) {
        return Answer::yes;
    }
    return has_unreadable_user(pack) ? Answer::unknown : Answer::no;
}

std::vector<std::string> LivePacks::users_of(const std::string& pack) {
    read(first_user(pack), manifests_.size());
    std::vector<std::string> users;
    for (const std::size_t index : uses_[pack].users) {
        users.push_back(manifests_[index]);
    }
    std::ranges::sort(users);
    return users;
}

std::map<std::string, NamedExtents> LivePacks::extents_of(const std::vector<std::string>& packs) {
    std::set<std::size_t> users;
    for (const std::string& pack : packs) {
        read(first_user(pack), manifests_.size());
        users.insert(uses_[pack].users.begin(), uses_[pack].users.end());
    }
    ExtentCollector collector(repository_, packs);
    std::set<std::size_t> unreadable;
    for (const std::size_t index : users) {
        try {
            collector.add(manifests_[index]);
        } catch (const Error& error) {
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
            unreadable.insert(index);
        }
    }
    std::map<std::string, NamedExtents> named;
    for (const std::string& pack : packs) {
        const bool all_read = std::ranges::none_of(
            uses_[pack].users, [&](std::size_t index) { return unreadable.contains(index); });
        named[pack] = {collector.take(pack), all_read && !has_unreadable_user(pack)};
    }
    return named;
}

}  // namespace hot_backup
