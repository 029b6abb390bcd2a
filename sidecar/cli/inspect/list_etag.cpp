#include "sidecar/cli/inspect/list_etag.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/parallel.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <thread>
#include <vector>

namespace hot_backup {
namespace {

using std::chrono::nanoseconds;
using namespace std::chrono_literals;

// A file gets its name a moment after its time.
constexpr nanoseconds slack = 1min;
// Where a disk's times have fractions of a second, they advance at least so often.
constexpr nanoseconds longest_tick = 20ms;

std::vector<Path> directories_of(const Repository& repository) {
    return {repository.manifests(), repository.cluster_manifests(), repository.annotations()};
}

std::string digest_of_protected(const Repository& repository) {
    std::string names;
    if (repository.file_system().status(repository.annotations())) {
        for (const auto& name : repository.file_system().list(repository.annotations())) {
            names += name.ends_with(".protected") ? name : "";
        }
    }
    return checksum(names).hex();
}

std::vector<std::string> split(const std::string& text) {
    std::vector<std::string> parts;
    for (std::size_t begin = 0; begin <= text.size();) {
        const std::size_t end = std::min(text.find('.', begin), text.size());
        parts.push_back(text.substr(begin, end - begin));
        begin = end + 1;
    }
    return parts;
}

// When a name was last added to the directory or removed from it; 0 if it does not exist.
nanoseconds names_changed(FileSystem& file_system, const Path& directory) {
    auto* objects = object_storage_of(file_system);
    return objects != nullptr ? objects->names_changed(directory)
                              : file_system.status(directory).value_or(FileStatus()).changed;
}

}  // namespace

ListEtag::ListEtag(const Repository& repository) : repository_(repository) {
    const nanoseconds now = std::chrono::system_clock::now().time_since_epoch();
    std::string times;
    bool recent = false;
    bool settled = true;
    auto directories = directories_of(repository);
    directories.push_back(repository.packs());  // a missing pack changes verdicts
    for (const Path& directory : directories) {
        const auto changed = names_changed(repository.file_system(), directory);
        times += "." + std::to_string(changed.count());
        if (changed >= now - 1s) {
            recent = true;
            settled = settled && changed <= now && changed % 1s != 0s && !is_in_store(directory);
        }
    }
    if (!settled) {
        times += "." + std::to_string(now.count());
    } else if (recent) {
        std::this_thread::sleep_for(longest_tick);
    }
    protected_ = digest_of_protected(repository);
    text_ = repository.id() + "." + protected_ + times;
}

std::optional<std::set<std::string>> ListEtag::changed_since(const std::string& known) const {
    const auto parts = split(known);
    const auto directories = directories_of(repository_);
    if (parts.size() < 2 + directories.size() || parts[0] != repository_.id() ||
        parts[1] != protected_) {
        return std::nullopt;
    }
    std::set<std::string> changed;
    for (std::size_t index = 0; index < directories.size(); ++index) {
        const auto& text = parts[2 + index];
        std::int64_t then = 0;
        if (std::from_chars(text.data(), text.data() + text.size(), then).ec != std::errc{}) {
            return std::nullopt;
        }
        auto& file_system = repository_.file_system();
        if (!file_system.status(directories[index])) {
            continue;
        }
        const auto names = file_system.list(directories[index]);
        std::mutex mutex;
        for_each_index(names.size(), file_system.reads_at_once(), [&](std::size_t number) {
            const std::string& name = names[number];
            const auto file = file_system.status(directories[index] / name);
            if (file && file->changed >= nanoseconds(then) - slack) {
                const std::lock_guard lock(mutex);
                changed.insert(name.substr(0, name.find('Z') + 1));
            }
        });
    }
    return changed;
}

}  // namespace hot_backup
