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

class ObjectWriter final : public UnchangingFile {
public:
    ObjectWriter(Path path, std::shared_ptr<NewObject> object, std::function<void()> on_sync)
        : UnchangingFile(std::move(path)),
          object_(std::move(object)),
          on_sync_(std::move(on_sync)) {}

    void append(std::string_view bytes) override {
        ask_store(path(), "write to", [&] { object_->append(bytes); });
    }
    void sync() override { on_sync_(); }
    std::size_t read_at(std::uint64_t offset, std::span<char> buffer) override {
        const std::string* content = object_->content();
        if (content == nullptr) {
            throw SystemError(EOPNOTSUPP, "read the incomplete upload", path());
        }
        return offset < content->size() ? content->copy(buffer.data(), buffer.size(), offset) : 0;
    }
    FileStatus status() override { return status_of({object_->key(), object_->size(), {}, {}}); }

private:
    std::shared_ptr<NewObject> object_;
    std::function<void()> on_sync_;
};

}  // namespace

class ObjectFileSystem::PendingObject final : public NewFile {
public:
    PendingObject(ObjectFileSystem& owner, const Path& path,
                  const std::shared_ptr<NewObject>& object)
        : NewFile(std::make_unique<ObjectWriter>(path, object, [] {})),
          owner_(owner),
          path_(path),
          object_(object) {}

    void retain(std::chrono::sys_seconds until) override { object_->retain(until); }

private:
    void publish() override {
        // The object that is replaced passes its retention on.
        const bool is_new = owner_.index_.is_held() && !owner_.status(path_);
        if (const auto until = is_new ? std::chrono::sys_seconds() : owner_.retained_until(path_);
            until > std::chrono::system_clock::now()) {
            object_->retain(until);
        }
        owner_.publish(path_, *object_);
    }

    ObjectFileSystem& owner_;
    const Path path_;
    std::shared_ptr<NewObject> object_;
};

ObjectFileSystem::ObjectFileSystem(std::shared_ptr<ObjectStore> store, Path root,
                                   const StoreLockTimes& times, std::chrono::days object_lock)
    : store_(std::move(store)),
      root_(root.string()),
      object_lock_(object_lock),
      index_(*store_),
      locks_{*store_, index_, times},
      blocks_(*store_) {}

void ObjectFileSystem::cache_in(const Path& directory, UploadCleanup cleanup,
                                const ObjectCacheLimits& limits) {
    cache_.emplace(directory, root_, limits);
    cleanup_ = cleanup;
}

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

void ObjectFileSystem::publish(const Path& path, NewObject& object) {
    ask_store(path, "write to", [&] { object.publish(); });
    index_.note_written(object.key());
}

std::unique_ptr<OpenFile> ObjectFileSystem::create(const Path& path) {
    if (status(path)) {
        throw SystemError(EEXIST, "create", path);
    }
    const auto object = std::make_shared<NewObject>(*store_, key_of(path));
    return std::make_unique<ObjectWriter>(path, object,
                                          [this, path, object] { publish(path, *object); });
}

std::unique_ptr<NewFile> ObjectFileSystem::new_file(const Path& path, Writers /*writers*/) {
    return std::make_unique<PendingObject>(*this, path,
                                           std::make_shared<NewObject>(*store_, key_of(path)));
}

StoredObject ObjectFileSystem::locate(const Path& path) {
    const auto key = key_of(path);
    const auto found = ask_store(path, "open", [&] {
        // A file that is opened is expected to exist: a listing does not prove that it is missing.
        const auto listed = index_.find(key);
        return listed ? listed : store_->find(key);
    });
    if (!found) {
        throw SystemError(ENOENT, "open", path);
    }
    return *found;
}

std::unique_ptr<OpenFile> ObjectFileSystem::open_object(const Path& path,
                                                        const StoredObject& object) {
    return std::make_unique<ObjectReader>(path, object, blocks_, [this] { index_.forget(); });
}

std::unique_ptr<OpenFile> ObjectFileSystem::open(const Path& path, OpenMode mode) {
    switch (mode) {
        case OpenMode::cached:
            return open_cached(path);
        case OpenMode::lock:
            return open_for_lock(path);
        case OpenMode::write:
            return open_or_create(path);
        case OpenMode::read:
            break;
    }
    return open_object(path, locate(path));
}

std::unique_ptr<OpenFile> ObjectFileSystem::open_cached(const Path& path) {
    const StoredObject object = locate(path);
    if (!cache_ || !cache_->accepts(object)) {
        return open_object(path, object);
    }
    auto bytes = is_bypassed(object.key) ? std::nullopt : cache_->find(object);
    if (!bytes) {
        bytes = read_whole(*open_object(path, object));
        cache_->put(object, *bytes);
    }
    return std::make_unique<LoadedObject>(path, object, std::move(*bytes));
}

bool ObjectFileSystem::is_bypassed(const std::string& key) {
    const std::lock_guard lock(bypassed_mutex_);
    return bypassed_.contains(key);
}

std::unique_ptr<ClaimedLock> ObjectFileSystem::open_claim(const Path& path, std::string_view holder,
                                                          std::string_view token) {
    return std::make_unique<ClaimedLock>(path, key_of(path), locks_, holder, token);
}

std::unique_ptr<OpenFile> ObjectFileSystem::open_or_create(const Path& path) {
    const auto key = key_of(path);
    ask_store(path, "create", [&] {
        if (!store_->find(key)) {
            store_->put(key, "");
            index_.note_written(key);
        }
    });
    return std::make_unique<LockedObject>(path, key, locks_, false);
}

std::unique_ptr<OpenFile> ObjectFileSystem::open_for_lock(const Path& path) {
    const auto key = key_of(path);
    if (!(index_.is_held() && status(path)) && !probe(path)) {
        throw SystemError(ENOENT, "lock", path);
    }
    return std::make_unique<LockedObject>(path, key, locks_, true);
}

std::optional<FileStatus> ObjectFileSystem::status(const Path& path) {
    const auto key = key_below_root(path);
    if (!key || key->empty()) {
        return directory_status(root_);  // also what holds the repository is there
    }
    if (index_.knows_directory(*key)) {
        return directory_status(path.string());
    }
    return ask_store(path, "examine", [&]() -> std::optional<FileStatus> {
        if (const auto found = index_.find(*key)) {
            return status_of(*found);
        }
        const bool is_directory = !key->contains('/') && index_.has_directory(*key);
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
    std::ranges::sort(names);
    return names;
}

std::vector<Path> ObjectFileSystem::list_by_prefix(const Path& prefix) {
    const auto listing = ask_store(prefix, "list", [&] { return store_->list(key_of(prefix)); });
    std::vector<Path> paths;
    for (const StoredObject& object : listing.objects) {
        paths.emplace_back(root_ + '/' + object.key);
    }
    return paths;
}

Space ObjectFileSystem::space(const Path&) {
    constexpr auto most = std::numeric_limits<std::uint64_t>::max();
    return {most, most, 0};
}

void ObjectFileSystem::make_directory(const Path& path) {
    if (path.has_filename() && status(path)) {
        return;
    }
    const auto key = key_of(path.has_filename() ? path : path.parent_path());
    ask_store(path, "create the directory", [&] { store_->put(key + '/', ""); });
    index_.note_written(key + '/');
}

bool ObjectFileSystem::punch_holes(const Path&, const std::vector<ByteRange>&) {
    return false;
}

void ObjectFileSystem::remove(const Path& path) {
    remove_together({&path, 1});
}

void ObjectFileSystem::remove_together(std::span<const Path> paths) {
    std::vector<std::string> keys;
    for (const Path& path : paths) {
        keys.push_back(key_of(path));
    }
    if (!keys.empty()) {
        ask_store(paths.front(), "remove", [&] { store_->remove(keys); });
    }
    for (const std::string& key : keys) {
        index_.note_removed(key);
        if (cache_) {
            cache_->remove(key);
        }
    }
}

// More would save little, and the proofs of a batch precede it under a lock that others wait for.
std::size_t ObjectFileSystem::removals_at_once() const noexcept {
    return store_->removes_together() ? 100 : 1;
}

bool ObjectFileSystem::probe(const Path& path) {
    return ask_store(path, "examine", [&] { return index_.probe(key_of(path)); }).has_value();
}

bool ObjectFileSystem::is_called(const Path& path, OpenFile& file) {
    if (const auto* locked = dynamic_cast<const LockedObject*>(&file)) {
        return locked->is_held();
    }
    const auto found = ask_store(path, "examine", [&] { return store_->find(key_of(path)); });
    const bool same = found && identity_of(*found) == file.status().identity;
    if (!same) {
        index_.forget();
    }
    return same;
}

// Object storage has no directory mtime. The seconds are those of the newest object and the
// fraction is a hash of the names, so the value changes when a name is added or removed.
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

void ObjectFileSystem::prefetch(const Path& path, ByteRange range) {
    prefetcher_.start(key_of(path), range, [&] { return locate(path); });
}

void ObjectFileSystem::forget_unfinished(const Path& directory,
                                         const ObjectStore::KeyFilter& is_spared) {
    const auto key = key_below_root(directory).value_or("");
    // A writer that dies leaves its claim, too. An empty entry in the cache records the day.
    const auto today = std::chrono::floor<std::chrono::days>(std::chrono::system_clock::now());
    const StoredObject done{key + "?uploads", 0, std::to_string(today.time_since_epoch().count())};
    if (!locks_.found_dead.exchange(false) && cleanup_ == UploadCleanup::daily &&
        cache_->find(done)) {
        return;
    }
    ask_store(directory, "clean up",
              [&] { store_->abort_uploads(key.empty() ? "" : key + '/', is_spared); });
    if (cache_) {
        cache_->put(done, "");
    }
}

void ObjectFileSystem::retain(const Path& path, std::chrono::sys_seconds until) {
    if (retained_until(path) < until) {
        ask_store(path, "lock", [&] { store_->retain(key_of(path), until); });
    }
}

std::chrono::sys_seconds ObjectFileSystem::retained_until(const Path& path) {
    const auto found = ask_store(path, "examine", [&] { return store_->find(key_of(path)); });
    return std::chrono::ceil<std::chrono::seconds>(found ? found->retained_until : StoreTime());
}

bool ObjectFileSystem::is_retained_cached(const Path& path) {
    const auto key = key_of(path);
    return ask_store(path, "examine", [&] {
        if (const auto listed = cache_ ? index_.find(key) : std::nullopt;
            listed && cache_->find_retention(*listed) > now()) {
            return true;
        }
        const auto found = store_->find(key);
        const bool is_retained = found && found->retained_until > now();
        if (is_retained && cache_) {
            cache_->put_retention(*found);
        }
        return is_retained;
    });
}

ObjectFileSystem* object_storage_of(FileSystem& file_system) {
    return dynamic_cast<ObjectFileSystem*>(&file_system.back_end());
}

}  // namespace hot_backup
