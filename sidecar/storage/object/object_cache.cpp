#include "sidecar/storage/object/object_cache.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/storage/disk_guard.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cstdio>

namespace hot_backup {
namespace {

constexpr std::size_t entry_header_size = 32;  // the checksum, in hexadecimal
constexpr std::string_view entry_suffix = ".object";

std::uint64_t space_for(std::uint64_t bytes) {
    constexpr std::uint64_t disk_block = 4096;
    return (bytes / disk_block + 1) * disk_block;
}

bool is_owned_by_us(const Descriptor& file) {
    struct stat status {};
    return ::fstat(file.number(), &status) == 0 && status.st_uid == ::geteuid();
}

// Root creates nothing in the directory of another user, as in a container where both have the same
// home: that user could not use or remove it.
Descriptor open_or_make_directory(const std::filesystem::path& path) {
    constexpr int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
    Descriptor directory(::open(path.c_str(), flags));
    if (directory || errno != ENOENT || !path.has_relative_path()) {
        return directory;
    }
    const Descriptor parent = open_or_make_directory(path.parent_path());
    if (!parent || (::geteuid() == 0 && !is_owned_by_us(parent))) {
        return {};
    }
    ::mkdirat(parent.number(), path.filename().c_str(), S_IRWXU);
    return Descriptor(::openat(parent.number(), path.filename().c_str(), flags | O_NOFOLLOW));
}

Descriptor open_cache_directory(const std::filesystem::path& path) {
    Descriptor directory = open_or_make_directory(path.has_filename() ? path : path.parent_path());
    return directory && is_owned_by_us(directory) ? std::move(directory) : Descriptor();
}

bool is_younger(const struct stat& status, std::chrono::seconds age) {
    const auto written = std::chrono::system_clock::from_time_t(status.st_mtime);
    return std::chrono::abs(std::chrono::system_clock::now() - written) < age;
}

std::string retention_key(const std::string& key) {
    return key + "?retention";
}

// Describes the entry that holds an object's retention, as text of a fixed length.
StoredObject retention_entry(const StoredObject& object) {
    return {retention_key(object.key), iso_time({}).size(), object.tag, object.written};
}

StoredObject value_entry(const std::string& key, std::uint64_t size) {
    return {key, size, "value", {}};
}

bool leaves_room_for_nodes(const Path& directory, std::uint64_t bytes) {
    try {
        return !disk_guard().shortage(posix_file_system(), directory, bytes);
    } catch (const Error&) {
        return false;  // the cache was deleted
    }
}

}  // namespace

ObjectCache::ObjectCache(const std::filesystem::path& directory, std::string location,
                         const ObjectCacheLimits& limits)
    : location_(std::move(location)),
      limits_(limits),
      path_(directory),
      directory_(open_cache_directory(directory)) {}

bool ObjectCache::accepts(const StoredObject& object) const {
    return directory_ && !object.tag.empty() && !object.archived &&
           object.size <= limits_.object_bytes;
}

std::string ObjectCache::name_of(const std::string& key) const {
    return checksum(location_ + '\n' + key).hex().append(entry_suffix);
}

std::string ObjectCache::checksum_of(const StoredObject& object, std::string_view bytes) const {
    // A listing has fractions of a second, the answer to HEAD does not.
    const auto written = std::chrono::floor<std::chrono::seconds>(object.written);
    Checksum sum;
    sum.update(location_ + '\n' + object.key + '\n' + object.tag + '\n' +
               std::to_string(written.time_since_epoch().count()) + '\n');
    sum.update(bytes);
    return sum.digest().hex();
}

std::optional<std::string> ObjectCache::find(const StoredObject& object) const {
    auto bytes = read_entry(object);
    return bytes && bytes->size() == object.size ? std::move(bytes) : std::nullopt;
}

std::optional<std::string> ObjectCache::read_entry(const StoredObject& object) const {
    if (!accepts(object)) {
        return std::nullopt;
    }
    const Descriptor file(::openat(directory_.number(), name_of(object.key).c_str(),
                                   O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct stat status {};
    if (!file || ::fstat(file.number(), &status) != 0 || !S_ISREG(status.st_mode) ||
        status.st_uid != ::geteuid() || (status.st_mode & (S_IWGRP | S_IWOTH)) != 0 ||
        !is_younger(status, limits_.age)) {
        return std::nullopt;
    }
    const auto size = static_cast<std::uint64_t>(status.st_size);
    if (size < entry_header_size || size - entry_header_size > limits_.object_bytes) {
        return std::nullopt;
    }
    std::string entry(size, '\0');
    if (retry([&] { return ::read(file.number(), entry.data(), entry.size()); }) !=
        std::ssize(entry)) {
        return std::nullopt;
    }
    std::string bytes = entry.substr(entry_header_size);
    return entry.starts_with(checksum_of(object, bytes)) ? std::optional(std::move(bytes))
                                                         : std::nullopt;
}

void ObjectCache::put(const StoredObject& object, std::string_view bytes) {
    if (!accepts(object) || bytes.size() != object.size ||
        !make_room(space_for(entry_header_size + bytes.size()))) {
        return;
    }
    const std::string entry = checksum_of(object, bytes).append(bytes);
    // Named like an entry, so that it is evicted if this process dies.
    const std::string temporary = random_uuid().append(entry_suffix);
    const int directory = directory_.number();
    const Descriptor file(::openat(directory, temporary.c_str(),
                                   O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR));
    if (file &&
        (retry([&] { return ::write(file.number(), entry.data(), entry.size()); }) !=
             std::ssize(entry) ||
         ::renameat(directory, temporary.c_str(), directory, name_of(object.key).c_str()) != 0)) {
        ::unlinkat(directory, temporary.c_str(), 0);
    }
}

void ObjectCache::remove(const std::string& key) const {
    if (directory_) {
        ::unlinkat(directory_.number(), name_of(key).c_str(), 0);
        ::unlinkat(directory_.number(), name_of(retention_key(key)).c_str(), 0);
    }
}

StoreTime ObjectCache::find_retention(const StoredObject& object) const {
    return parse_timestamp(find(retention_entry(object)).value_or("")).value_or(StoreTime());
}

void ObjectCache::put_retention(const StoredObject& object) {
    put(retention_entry(object),
        iso_time(std::chrono::floor<std::chrono::seconds>(object.retained_until)));
}

std::optional<std::string> ObjectCache::find_value(const std::string& key) const {
    return read_entry(value_entry(key, 0));
}

void ObjectCache::put_value(const std::string& key, std::string_view bytes) {
    put(value_entry(key, bytes.size()), bytes);
}

bool ObjectCache::make_room(std::uint64_t bytes) {
    struct statvfs space {};
    if (::fstatvfs(directory_.number(), &space) != 0 ||
        std::uint64_t{space.f_bavail} * space.f_frsize < limits_.free_bytes + bytes ||
        !leaves_room_for_nodes(path_, bytes)) {
        return false;
    }
    const std::lock_guard lock(mutex_);
    if (allowance_ < bytes) {
        // In portions, because other processes add entries too.
        const std::uint64_t portion = limits_.total_bytes / 16;
        const std::uint64_t most = limits_.total_bytes - portion;
        allowance_ = evict_down_to(most) <= most ? portion : 0;
    }
    if (allowance_ < bytes) {
        return false;
    }
    allowance_ -= bytes;
    return true;
}

std::uint64_t ObjectCache::evict_down_to(std::uint64_t bytes) const {
    const int directory = directory_.number();
    dirent** found = nullptr;
    const int count = ::scandirat(directory, ".", &found, nullptr, nullptr);
    if (count < 0) {
        return limits_.total_bytes;
    }
    struct Entry {
        std::string name;
        struct stat status;
    };
    std::vector<Entry> entries;
    std::uint64_t used = 0;
    for (dirent* one : std::span(found, static_cast<std::size_t>(count))) {
        Entry entry{one->d_name, {}};
        std::free(one);
        // The directory may be one that holds other files, too.
        if (entry.name.size() >= entry_header_size + entry_suffix.size() &&
            entry.name.ends_with(entry_suffix) &&
            ::fstatat(directory, entry.name.c_str(), &entry.status, AT_SYMLINK_NOFOLLOW) == 0) {
            used += space_for(static_cast<std::uint64_t>(entry.status.st_size));
            entries.push_back(std::move(entry));
        }
    }
    std::free(found);
    std::ranges::sort(entries, {}, [](const Entry& entry) { return entry.status.st_mtime; });
    for (const auto& [name, status] : entries) {
        if ((used > bytes || !is_younger(status, limits_.age)) &&
            ::unlinkat(directory, name.c_str(), 0) == 0) {
            used -= space_for(static_cast<std::uint64_t>(status.st_size));
        }
    }
    return used;
}

std::optional<std::filesystem::path> configured_cache_directory() {
    using std::filesystem::path;
    if (const auto named = environment_value("RABBITMQ_HOT_BACKUP_CACHE_DIR")) {
        std::error_code ignored;
        return *named == "none" ? std::nullopt
                                : std::optional(std::filesystem::absolute(*named, ignored));
    }
    path base = environment_value("XDG_CACHE_HOME").value_or("");
    if (!base.is_absolute()) {
        base = path(environment_value("HOME").value_or("")) / ".cache";
    }
    return base.is_absolute() ? std::optional(base / "rabbitmq-hot-backup/objects") : std::nullopt;
}

ObjectCacheLimits configured_cache_limits() {
    const auto text = environment_value("RABBITMQ_HOT_BACKUP_CACHE_SIZE");
    if (!text) {
        return {};
    }
    const auto size = parse_size(*text);
    if (!size) {
        throw Error(ErrorCode::usage, "invalid RABBITMQ_HOT_BACKUP_CACHE_SIZE \"" + *text + '"',
                    "Expected a size such as 1GiB.");
    }
    return {.total_bytes = *size};
}

}  // namespace hot_backup
