#include "sidecar/storage/object/object_index.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::chrono::milliseconds fresh_for{500};
// Beyond this many lookups, one listing is cheaper than individual requests.
constexpr unsigned worth_a_list = 4;

struct Place {
    std::string directory;
    std::string name;
};

Place place_of(const std::string& key) {
    const auto slash = key.rfind('/');
    return slash == std::string::npos ? Place{"", key}
                                      : Place{key.substr(0, slash), key.substr(slash + 1)};
}

}  // namespace

bool ObjectIndex::is_valid(const Directory& directory) const {
    return has_all_ || Clock::now() < directory.valid_until;
}

void ObjectIndex::read(const std::string& name) {
    holds_ > 0 ? read_all() : read_directory(name);
}

void ObjectIndex::read_directory(const std::string& name) {
    const auto begun = Clock::now();
    const auto prefix = name.empty() ? "" : name + '/';
    Names names;
    auto listing = store_.list(prefix, "/");
    if (!name.empty() && !listing.objects.empty()) {
        directories_[""].names.directories.insert(name);
    }
    for (StoredObject& object : listing.objects) {
        // What stands for the directory itself has no name in it.
        if (auto file = object.key.substr(prefix.size()); !file.empty()) {
            names.files.emplace(std::move(file), std::move(object));
        }
    }
    for (const std::string& below : listing.prefixes) {
        names.directories.insert(below.substr(prefix.size(), below.size() - prefix.size() - 1));
    }
    Directory& directory = directories_[name];
    directory.names = std::move(names);
    // A slow listing lasts longer, or most of the time would go into repeating it.
    directory.valid_until =
        holds_ > 0 ? Clock::time_point::max()
                   : begun + std::max<Clock::duration>(fresh_for, 5 * (Clock::now() - begun));
}

void ObjectIndex::read_all() {
    auto listing = assumed_.empty() ? store_.list("") : decltype(store_.list(""))();
    clear();
    directories_[""].names.directories = assumed_;
    for (StoredObject& object : listing.objects) {
        const auto [name, file] = place_of(object.key);
        for (Place place = place_of(name); !place.name.empty(); place = place_of(place.directory)) {
            directories_[place.directory].names.directories.insert(place.name);
        }
        if (!file.empty()) {
            directories_[name].names.files.emplace(file, std::move(object));
        }
    }
    has_all_ = true;
}

ObjectIndex::Names ObjectIndex::list(const std::string& directory) {
    const std::lock_guard lock(mutex_);
    if (holds_ == 0 || !is_valid(directories_[directory])) {
        read(directory);
    }
    return directories_[directory].names;
}

std::optional<StoredObject> ObjectIndex::find(const std::string& key) {
    const auto [name, file] = place_of(key);
    {
        const std::lock_guard lock(mutex_);
        bool is_listed = is_valid(directories_[name]);
        if (!is_listed &&
            (holds_ > 0 || name.empty() || ++directories_[name].questions > worth_a_list)) {
            read(name);
            is_listed = true;
        }
        if (is_listed) {
            const auto& files = directories_[name].names.files;
            const auto known = files.find(file);
            if (known == files.end()) {
                return std::nullopt;
            }
            if (known->second) {
                return known->second;
            }
        }
    }
    return probe(key);
}

std::optional<StoredObject> ObjectIndex::probe(const std::string& key) {
    auto found = store_.find(key);
    const auto [name, file] = place_of(key);
    const std::lock_guard lock(mutex_);
    if (!assumed_.empty() && !has_all_) {
        read_all();  // later, it would forget this answer
    }
    auto& files = directories_[name].names.files;
    if (found) {
        files[file] = found;
    } else {
        files.erase(file);
    }
    return found;
}

bool ObjectIndex::has_directory(const std::string& name) {
    const std::lock_guard lock(mutex_);
    if (!is_valid(directories_[""])) {
        read("");
    }
    return directories_[""].names.directories.contains(name);
}

bool ObjectIndex::knows_directory(const std::string& name) {
    const std::lock_guard lock(mutex_);
    return holds_ > 0 && directories_[""].names.directories.contains(name);
}

void ObjectIndex::hold() {
    const std::lock_guard lock(mutex_);
    if (holds_++ == 0) {
        clear();
    }
}

void ObjectIndex::release() {
    const std::lock_guard lock(mutex_);
    if (--holds_ == 0) {
        clear();
    }
}

bool ObjectIndex::is_held() {
    const std::lock_guard lock(mutex_);
    return holds_ > 0;
}

void ObjectIndex::assume(std::set<std::string> directories) {
    const std::lock_guard lock(mutex_);
    assumed_ = std::move(directories);
    clear();
}

void ObjectIndex::refresh(const std::string& directory) {
    const std::lock_guard lock(mutex_);
    if (holds_ > 0) {
        read_directory(directory);
    } else {
        directories_[directory].valid_until = Clock::time_point::min();
    }
}

void ObjectIndex::note_written(const std::string& key) {
    const auto [name, file] = place_of(key);
    const std::lock_guard lock(mutex_);
    if (!file.empty()) {
        directories_[name].names.files[file] = std::nullopt;
    }
    if (!name.empty()) {
        directories_[""].names.directories.insert(name);
    }
}

void ObjectIndex::note_removed(const std::string& key) {
    const auto [name, file] = place_of(key);
    const std::lock_guard lock(mutex_);
    directories_[name].names.files.erase(file);
}

void ObjectIndex::forget() {
    const std::lock_guard lock(mutex_);
    clear();
}

void ObjectIndex::clear() {
    directories_.clear();
    has_all_ = false;
}

}  // namespace hot_backup
