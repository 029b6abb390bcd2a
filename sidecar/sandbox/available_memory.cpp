#include "sidecar/sandbox/available_memory.hpp"

#include <algorithm>
#include <fstream>
#include <limits>
#include <optional>
#include <string>

namespace hot_backup {
namespace {

constexpr auto unlimited_memory = std::numeric_limits<std::uint64_t>::max();

struct CgroupFiles {
    const char* mount;
    const char* limit;
    const char* usage;
    const char* prefix;  // of the keys in memory.stat that include child groups
};
constexpr CgroupFiles cgroup_v1{"sys/fs/cgroup/memory", "memory.limit_in_bytes",
                                "memory.usage_in_bytes", "total_"};
constexpr CgroupFiles cgroup_v2{"sys/fs/cgroup", "memory.max", "memory.current", ""};

// The number after the word `key`, or without a key the one at the start. Nothing for "max".
std::optional<std::uint64_t> read_counter(const Path& path, const std::string& key = {}) {
    std::ifstream file(path);
    for (std::string word; !key.empty() && file >> word && word != key;) {
    }
    std::uint64_t number = 0;
    return file >> number ? std::optional(number) : std::nullopt;
}

std::uint64_t left_in_cgroup(const Path& group, const CgroupFiles& files) {
    const auto limit = read_counter(group / files.limit);
    auto used = read_counter(group / files.usage);
    if (!limit || !used) {
        return unlimited_memory;
    }
    for (const char* cache : {"inactive_file", "active_file"}) {
        *used -= std::min(
            *used,
            read_counter(group / "memory.stat", std::string(files.prefix) + cache).value_or(0));
    }
    return *limit - std::min(*limit, *used);
}

// A container may have its own group mounted as the root, and still see its path on the host.
std::uint64_t left_in_hierarchy(const Path& root, const Path& group, const CgroupFiles& files) {
    Path directory = root / files.mount;
    auto left = left_in_cgroup(directory, files);
    for (const auto& name : group.relative_path()) {
        directory /= name;
        left = std::min(left, left_in_cgroup(directory, files));
    }
    return left;
}

}  // namespace

std::uint64_t available_memory(const Path& root) {
    const auto kibibytes = read_counter(root / "proc/meminfo", "MemAvailable:");
    auto available = kibibytes ? *kibibytes * 1024 : unlimited_memory;
    // Each line is NUMBER:CONTROLLERS:PATH; that of version 2 names no controller.
    std::ifstream groups(root / "proc/self/cgroup");
    for (std::string number, controllers, path; std::getline(groups, number, ':') &&
                                                std::getline(groups, controllers, ':') &&
                                                std::getline(groups, path);) {
        if (controllers.empty() || controllers.contains("memory")) {
            available = std::min(
                available,
                left_in_hierarchy(root, path, controllers.empty() ? cgroup_v2 : cgroup_v1));
        }
    }
    return available;
}

}  // namespace hot_backup
