// Expiry times: when the messages of a queue expire. Messages without a TTL take no memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace hot_backup {

class ExpiryTimes {
public:
    // In ascending order of `key`. `time` is in milliseconds since 1970.
    void add(std::uint64_t key, std::uint64_t time) { entries_.emplace_back(key, time); }
    std::optional<std::uint64_t> find(std::uint64_t key) const {
        const auto found = std::lower_bound(entries_.begin(), entries_.end(), Entry{key, 0});
        return found != entries_.end() && found->first == key ? std::optional(found->second)
                                                              : std::nullopt;
    }

private:
    using Entry = std::pair<std::uint64_t, std::uint64_t>;
    std::vector<Entry> entries_;
};

}  // namespace hot_backup
