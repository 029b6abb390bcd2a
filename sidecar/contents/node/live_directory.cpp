#include "sidecar/contents/node/live_directory.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/storage/file_server.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>

namespace hot_backup {
namespace {

constexpr std::uint64_t min_live_window = std::uint64_t{4} << 10;
constexpr std::uint64_t live_window_size = std::uint64_t{256} << 10;

[[noreturn]] void throw_unreadable(std::string_view path, int number) {
    throw Error(ErrorCode::failed,
                "cannot read " + std::string(path) + ": " + std::system_category().message(number));
}

// Leaves fewer than `size` bytes where the file ends.
void read_live_bytes(const Descriptor& file, std::string_view path, std::uint64_t offset,
                     std::uint64_t size, std::string& bytes) {
    bytes.resize(size);
    for (std::uint64_t done = 0; done < size;) {
        const auto count = retry([&] {
            return ::pread(file.number(), &bytes[done], size - done,
                           static_cast<off_t>(offset + done));
        });
        if (count < 0) {
            throw_unreadable(path, errno);
        }
        if (count == 0) {
            bytes.resize(done);
            return;
        }
        done += static_cast<std::uint64_t>(count);
    }
}

// The journal of a version 1 index is emptied and filled again.
bool is_index_journal(std::string_view path) {
    return path.ends_with("/journal.jif");
}

}  // namespace

std::vector<DataFile> LiveDirectory::list(std::string_view directory) const {
    const auto prefix = std::string(directory) + '/';
    if (!is_listed(prefix)) {
        pin_directory(std::string(directory));
        listed_.insert(prefix);
    }
    std::vector<DataFile> files;
    for (auto next = files_.lower_bound(prefix);
         next != files_.end() && next->first.starts_with(prefix); ++next) {
        files.push_back({next->first, next->second.size});
    }
    return files;
}

std::optional<DataFile> LiveDirectory::find(std::string_view path) const {
    if (!is_listed(path)) {
        pin_file(std::string(path), is_index_journal(path));
    }
    const auto found = files_.find(path);
    return found == files_.end() ? std::nullopt
                                 : std::optional(DataFile{found->first, found->second.size});
}

bool LiveDirectory::has_directory(std::string_view directory) const {
    std::error_code error;
    return std::filesystem::is_directory(resolve(directory), error);
}

std::string_view LiveDirectory::read(const DataFile& file, std::uint64_t offset,
                                     std::uint64_t size) {
    if (offset >= file.size) {
        return {};
    }
    size = std::min(size, file.size - offset);
    for (const auto& window : windows_) {
        if (offset >= window.offset && offset + size <= window.offset + window.bytes.size() &&
            window.path == file.path) {
            return std::string_view(window.bytes).substr(offset - window.offset, size);
        }
    }
    auto& pinned = files_.at(file.path);
    if (pinned.content) {
        return std::string_view(*pinned.content).substr(offset, size);
    }
    auto window = std::ranges::find(windows_, file.path, &Window::path);
    if (window == windows_.end()) {
        window = std::next(windows_.begin(), static_cast<std::ptrdiff_t>(oldest_window_));
        oldest_window_ = (oldest_window_ + 1) % windows_.size();
        window->path = file.path;
        window->bytes.clear();
    }
    // The window grows while reads are sequential. In a shared file, a queue's may be far apart.
    const bool follows = offset - window->offset <= window->bytes.size() + min_live_window;
    const auto wanted = std::clamp<std::uint64_t>(follows ? 4 * window->bytes.size() : 0,
                                                  min_live_window, live_window_size);
    window->offset = offset;
    fill(*window, pinned, std::max(size, std::min(wanted, file.size - offset)));
    return std::string_view(window->bytes).substr(0, size);
}

std::span<const FileBlock> LiveDirectory::blocks(const DataFile& file) {
    // A file system may count whole seconds.
    constexpr std::int64_t settled_seconds = 2;
    auto& pinned = files_.at(file.path);
    if (pinned.content || !message_store_number(file.path)) {
        return {};
    }
    Window probe{file.path, 0, {}};
    fill(probe, pinned, 0);
    const auto [size, seconds, nanoseconds] = pinned.first_read.value();
    if (seconds + settled_seconds >= std::time(nullptr)) {
        return {};
    }
    pinned.block = {file.size, checksum(std::to_string(size) + ' ' + std::to_string(seconds) + ' ' +
                                        std::to_string(nanoseconds))};
    return {&pinned.block, 1};
}

// Compaction moves messages within the files of the message store, after which an offset from an
// earlier read means something else.
void LiveDirectory::fill(Window& window, File& file, std::uint64_t size) {
    const bool may_be_compacted = message_store_number(window.path).has_value();
    bool is_being_combined = false;
    if (may_be_compacted && !file.first_read) {
        file.first_read = stamp_of(window.path, file);
        std::error_code error;
        is_being_combined =
            std::filesystem::exists(resolve(window.path).replace_extension(".rdt"), error);
    }
    read_live_bytes(file.descriptor, window.path, window.offset, size, window.bytes);
    if (is_being_combined || (may_be_compacted && stamp_of(window.path, file) != file.first_read)) {
        window.bytes.clear();
        throw Error(ErrorCode::failed, window.path + " was compacted while it was read");
    }
}

std::filesystem::path LiveDirectory::resolve(std::string_view path) const {
    const auto first = path.substr(0, path.find('/'));
    const auto root = roots_.find(first);
    return root == roots_.end() ? roots_.at("data") + '/' + std::string(path)
                                : root->second + std::string(path.substr(first.size()));
}

bool LiveDirectory::is_listed(std::string_view path) const {
    return std::ranges::any_of(listed_,
                               [&](const std::string& prefix) { return path.starts_with(prefix); });
}

void LiveDirectory::pin_directory(const std::string& directory) const {
    std::set<std::string> files;
    std::set<std::string> directories;
    std::optional<std::uint64_t> newest_in_store;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(resolve(directory), error), end;
         !error && entry != end; entry.increment(error)) {
        if (is_file_server_entry(entry->path().filename().native())) {
            continue;
        }
        auto path = directory + '/' + entry->path().filename().string();
        std::error_code vanished;
        if (entry->is_directory(vanished)) {
            directories.insert(std::move(path));
        } else if (!entry->is_symlink(vanished) && entry->is_regular_file(vanished)) {
            newest_in_store = std::max(newest_in_store, message_store_number(path));
            files.insert(std::move(path));
        }
    }
    if (error && error != std::errc::no_such_file_or_directory) {
        throw_unreadable(directory, error.value());
    }
    for (const auto& path : files) {
        // The store's newest file grows, so its time cannot reveal a compaction.
        pin_file(path, is_index_journal(path) ||
                           (newest_in_store && message_store_number(path) == newest_in_store));
    }
    for (const auto& path : directories) {
        if (!is_in_spool(path) && (!hidden_ || !hidden_(path))) {
            pin_directory(path);
        }
    }
}

void LiveDirectory::pin_file(const std::string& path, bool copy) const {
    if (files_.contains(path)) {
        return;
    }
    const auto real = resolve(path);
    File file{Descriptor(retry([&] { return ::open(real.c_str(), O_RDONLY | O_CLOEXEC); }))};
    if (!file.descriptor) {
        if (errno == ENOENT) {
            return;
        }
        throw_unreadable(path, errno);
    }
    file.size = static_cast<std::uint64_t>(std::get<0>(stamp_of(path, file)));
    if (copy) {
        file.content = std::string();
        read_live_bytes(file.descriptor, path, 0, file.size, *file.content);
        file.size = file.content->size();
    }
    files_.emplace(path, std::move(file));
}

LiveDirectory::Stamp LiveDirectory::stamp_of(const std::string& path, const File& file) {
    struct stat status {};
    if (::fstat(file.descriptor.number(), &status) != 0) {
        throw_unreadable(path, errno);
    }
    return {status.st_size, status.st_mtim.tv_sec, status.st_mtim.tv_nsec};
}

}  // namespace hot_backup
