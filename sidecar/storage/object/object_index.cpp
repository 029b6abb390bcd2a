#include "sidecar/storage/object/object_index.hpp"

namespace hot_backup {
namespace {

constexpr std::chrono::milliseconds fresh_for{500};
// From so many questions on a list is cheaper than the answers.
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

bool ObjectIndex::is_fresh(const Directory& directory) {
    return directory.read && Clock::now() - *directory.read < fresh_for;
}

void ObjectIndex::read(const std::string& name, Directory& directory) {
    const auto begun = Clock::now();
    const auto prefix = name.empty() ? "" : name + '/';
    Names names;
    auto listing = store_.list(prefix, "/");
    for (StoredObject& object : listing.objects) {
        // What stands for the directory itself has no name in it.
        if (auto file = object.key.substr(prefix.size()); !file.empty()) {
            names.files.emplace(std::move(file), std::move(object));
        }
    }
    for (const std::string& below : listing.prefixes) {
        names.directories.insert(below.substr(prefix.size(), below.size() - prefix.size() - 1));
    }
    directory.names = std::move(names);
    directory.read = begun;
    directory.is_slow = Clock::now() - begun > fresh_for / 2;
}

ObjectIndex::Names ObjectIndex::list(const std::string& directory) {
    const std::lock_guard lock(mutex_);
    Directory& known = directories_[directory];
    read(directory, known);
    return known.names;
}

std::optional<StoredObject> ObjectIndex::find(const std::string& key) {
    const auto [name, file] = place_of(key);
    {
        const std::lock_guard lock(mutex_);
        Directory& directory = directories_[name];
        if (!is_fresh(directory) && !directory.is_slow &&
            (name.empty() || ++directory.questions > worth_a_list)) {
            read(name, directory);
        }
        if (is_fresh(directory)) {
            const auto known = directory.names.files.find(file);
            if (known == directory.names.files.end()) {
                return std::nullopt;
            }
            if (known->second) {
                return known->second;
            }
        }
    }
    return store_.find(key);
}

bool ObjectIndex::has_directory(const std::string& name) {
    const std::lock_guard lock(mutex_);
    Directory& all = directories_[""];
    if (!is_fresh(all)) {
        read("", all);
    }
    return all.names.directories.contains(name);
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
    directories_.clear();
}

}  // namespace hot_backup
