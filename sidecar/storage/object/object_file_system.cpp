#include "sidecar/storage/object/object_file_system.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"

#include <algorithm>
#include <cerrno>
#include <limits>

namespace hot_backup {
namespace {

constexpr std::string_view claims_suffix = ".claims";

FileStatus directory_status(const std::string& place) {
    return {FileStatus::Type::directory, 0, {std::hash<std::string>()(place), 0}, {}};
}

}  // namespace

// One that is written for the first time.
class ObjectFileSystem::NewFile final : public UnchangingFile {
public:
    NewFile(ObjectFileSystem& owner, Path path, std::string key)
        : UnchangingFile(std::move(path)), owner_(owner), key_(std::move(key)) {
        const bool unnamed = key_.ends_with(temporary_suffix);
        object_ = std::make_shared<NewObject>(
            *owner_.store_, unnamed ? key_.substr(0, key_.size() - temporary_suffix.size()) : key_);
    }

    void append(std::string_view bytes) override {
        ask_store(path(), "write to", [&] { object_->append(bytes); });
    }
    void sync() override {
        if (key_.ends_with(temporary_suffix)) {
            const std::lock_guard lock(owner_.mutex_);
            owner_.unnamed_[key_] = object_;
            return;
        }
        ask_store(path(), "write to", [&] { object_->publish(key_); });
        owner_.index_.note_written(key_);
    }
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override {
        const std::string* content = object_->content();
        if (content == nullptr) {
            throw SystemError(EOPNOTSUPP, "read while it is written", path());
        }
        return offset < content->size() ? content->copy(buffer.data(), buffer.size(), offset) : 0;
    }
    FileStatus status() override { return status_of({key_, object_->size(), {}, {}}); }

private:
    ObjectFileSystem& owner_;
    std::string key_;
    std::shared_ptr<NewObject> object_;
};

namespace {

// One that has no name yet is read where it is.
class UnnamedReader final : public UnchangingFile {
public:
    UnnamedReader(Path path, std::string key, std::shared_ptr<NewObject> object)
        : UnchangingFile(std::move(path)), key_(std::move(key)), object_(std::move(object)) {
        if (object_->content() == nullptr) {
            throw SystemError(EOPNOTSUPP, "read before it has its name", UnchangingFile::path());
        }
    }
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override {
        const std::string& content = *object_->content();
        return offset < content.size() ? content.copy(buffer.data(), buffer.size(), offset) : 0;
    }
    FileStatus status() override { return status_of({key_, object_->size(), {}, {}}); }

private:
    std::string key_;
    std::shared_ptr<NewObject> object_;
};

}  // namespace

ObjectFileSystem::ObjectFileSystem(std::unique_ptr<ObjectStore> store, Path root,
                                   const StoreLockTimes& times, std::chrono::days object_lock)
    : store_(std::move(store)),
      root_(root.string()),
      times_(times),
      object_lock_(object_lock),
      index_(*store_),
      blocks_(*store_) {}

std::optional<std::string> ObjectFileSystem::key_below_root(const Path& path) const {
    const std::string& text = path.native();
    if (text == root_) {
        return "";
    }
    if (!is_within(text, root_)) {
        return std::nullopt;
    }
    return text.substr(root_.size() + 1);
}

std::string ObjectFileSystem::key_of(const Path& path) const {
    const auto key = key_below_root(path);
    if (!key || key->empty()) {
        throw SystemError(EISDIR, "use as a file", path);
    }
    return *key;
}

std::shared_ptr<NewObject> ObjectFileSystem::find_unnamed(const std::string& key) {
    const std::lock_guard lock(mutex_);
    const auto found = unnamed_.find(key);
    return found == unnamed_.end() ? nullptr : found->second;
}

std::unique_ptr<OpenFile> ObjectFileSystem::create(const Path& path) {
    if (status(path)) {
        throw SystemError(EEXIST, "create", path);
    }
    return std::make_unique<NewFile>(*this, path, key_of(path));
}

std::unique_ptr<OpenFile> ObjectFileSystem::open(const Path& path) {
    const auto key = key_of(path);
    if (auto unnamed = find_unnamed(key)) {
        return std::make_unique<UnnamedReader>(path, key, std::move(unnamed));
    }
    const auto found = ask_store(path, "open", [&] { return index_.find(key); });
    if (!found) {
        throw SystemError(ENOENT, "open", path);
    }
    return std::make_unique<ObjectReader>(path, *found, blocks_, [this] { index_.forget(); });
}

std::unique_ptr<OpenFile> ObjectFileSystem::open_or_create(const Path& path) {
    const auto key = key_of(path);
    ask_store(path, "create", [&] {
        if (!store_->find(key)) {
            store_->put(key, "");
            index_.note_written(key);
        }
    });
    return std::make_unique<LockedObject>(path, key, *store_, index_, times_);
}

std::unique_ptr<OpenFile> ObjectFileSystem::open_for_lock(const Path& path) {
    const auto key = key_of(path);
    if (!ask_store(path, "lock", [&] { return store_->find(key); })) {
        throw SystemError(ENOENT, "lock", path);
    }
    return std::make_unique<LockedObject>(path, key, *store_, index_, times_);
}

std::optional<FileStatus> ObjectFileSystem::status(const Path& path) {
    const auto key = key_below_root(path);
    if (!key || key->empty()) {
        return directory_status(root_);  // also what holds the repository is there
    }
    if (key->ends_with(temporary_suffix)) {
        const auto unnamed = find_unnamed(*key);
        return unnamed ? std::optional(status_of({*key, unnamed->size(), {}, {}})) : std::nullopt;
    }
    return ask_store(path, "examine", [&]() -> std::optional<FileStatus> {
        if (const auto found = index_.find(*key)) {
            return status_of(*found);
        }
        const bool is_directory = key->find('/') == std::string::npos && index_.has_directory(*key);
        return is_directory ? std::optional(directory_status(path.string())) : std::nullopt;
    });
}

std::vector<std::string> ObjectFileSystem::list(const Path& directory) {
    const auto key = key_below_root(directory).value_or("");
    const auto found = ask_store(directory, "list", [&] { return index_.list(key); });
    std::vector<std::string> names;
    for (const auto& [name, object] : found.files) {
        names.push_back(name);
    }
    for (const auto& name : found.directories) {
        if (!name.ends_with(claims_suffix) && name != probe_directory) {
            names.push_back(name);
        }
    }
    const auto prefix = key.empty() ? "" : key + '/';
    {
        const std::lock_guard lock(mutex_);
        for (const auto& [unnamed, object] : unnamed_) {
            if (unnamed.starts_with(prefix) &&
                unnamed.find('/', prefix.size()) == std::string::npos) {
                names.push_back(unnamed.substr(prefix.size()));
            }
        }
    }
    std::ranges::sort(names);
    return names;
}

Space ObjectFileSystem::space(const Path&) {
    constexpr auto most = std::numeric_limits<std::uint64_t>::max();
    return {most, most, 0};
}

void ObjectFileSystem::make_directory(const Path& path) {
    if (status(path)) {
        return;
    }
    const auto key = key_of(path);
    ask_store(path, "make the directory", [&] { store_->put(key + '/', ""); });
    index_.note_written(key + '/');
}

void ObjectFileSystem::rename(const Path& from, const Path& to) {
    const auto key = key_of(from);
    const auto object = find_unnamed(key);
    if (!object) {
        throw SystemError(ENOENT, "rename to", to);
    }
    const auto name = key_of(to);
    if (const auto until = retained_until(to); until > std::chrono::system_clock::now()) {
        object->retain(until);
    }
    ask_store(to, "rename to", [&] { object->publish(name); });
    index_.note_written(name);
    const std::lock_guard lock(mutex_);
    unnamed_.erase(key);
}

bool ObjectFileSystem::punch_holes(const Path&, const std::vector<ByteRange>&) {
    return false;
}

void ObjectFileSystem::remove(const Path& path) {
    const auto key = key_of(path);
    if (key.ends_with(temporary_suffix)) {
        const std::lock_guard lock(mutex_);
        unnamed_.erase(key);
        return;
    }
    ask_store(path, "remove", [&] { store_->remove({key}); });
    index_.note_removed(key);
}

bool ObjectFileSystem::is_called(const Path& path, OpenFile& file) {
    const auto found = ask_store(path, "examine", [&] { return store_->find(key_of(path)); });
    if (const auto* locked = dynamic_cast<const LockedObject*>(&file)) {
        return found && locked->is_held();
    }
    const bool same = found && identity_of(*found) == file.status().identity;
    if (!same) {
        index_.forget();
    }
    return same;
}

// A store does not know. It is the second of the newest object, and within it the names decide: who
// compares two of these times sees whether something came or went.
std::chrono::nanoseconds ObjectFileSystem::names_changed(const Path& directory) {
    const auto key = key_below_root(directory).value_or("");
    const auto found = ask_store(directory, "list", [&] { return index_.list(key); });
    std::chrono::seconds newest{0};
    Checksum names;
    for (const auto& [name, object] : found.files) {
        names.update(name + '\n');
        if (object) {
            newest = std::max(newest, std::chrono::floor<std::chrono::seconds>(
                                          object->written.time_since_epoch()));
        }
    }
    if (found.files.empty()) {
        return newest;
    }
    const std::uint64_t number = load_big_endian<8>(names.digest().bytes.data());
    return newest + std::chrono::nanoseconds(number % 1'000'000'000);
}

unsigned ObjectFileSystem::reads_at_once() const noexcept {
    return 24;
}

void ObjectFileSystem::forget_unfinished(const Path& directory) {
    const auto key = key_below_root(directory).value_or("");
    ask_store(directory, "clean up", [&] { store_->abort_uploads(key.empty() ? "" : key + '/'); });
}

void ObjectFileSystem::retain(const Path& path, std::chrono::sys_seconds until) {
    if (const auto unnamed = find_unnamed(key_of(path))) {
        unnamed->retain(until);
    } else if (retained_until(path) < until) {
        ask_store(path, "lock", [&] { store_->retain(key_of(path), until); });
    }
}

std::chrono::sys_seconds ObjectFileSystem::retained_until(const Path& path) {
    const auto found = ask_store(path, "examine", [&] { return store_->find(key_of(path)); });
    return std::chrono::ceil<std::chrono::seconds>(found ? found->retained_until : StoreTime());
}

}  // namespace hot_backup
