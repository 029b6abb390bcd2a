#include "sidecar/contents/node/stopped_directory.hpp"

#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::uint64_t stopped_read_ahead = std::uint64_t{64} << 10U;

}  // namespace

StoppedDirectory::StoppedDirectory(std::filesystem::path root, std::function<void()> before_read)
    : root_(std::move(root)), before_read_(std::move(before_read)) {
    std::vector<std::string> links;
    walk_noatime(root_, [&](const std::string& path, const struct stat& status) {
        if (is_in_spool(path)) {
            return;
        }
        if (S_ISDIR(status.st_mode)) {
            directories_.insert(path);
        } else if (S_ISREG(status.st_mode)) {
            sizes_.emplace(path, static_cast<std::uint64_t>(status.st_size));
        } else if (S_ISLNK(status.st_mode)) {
            links.push_back(path);
        }
    });
    std::ranges::for_each(links, [this](const std::string& link) { follow(link); });
}

// What is behind a link that leads out of the directory may be in use by another node.
void StoppedDirectory::follow(const std::string& link) {
    std::error_code error;
    const auto place = std::filesystem::weakly_canonical(
        (root_ / link).parent_path() / std::filesystem::read_symlink(root_ / link, error), error);
    const std::string target = place.lexically_relative(std::filesystem::canonical(root_, error));
    if (target.empty() || target == ".." || target.starts_with("../")) {
        throw Error(
            ErrorCode::failed,
            (root_ / link).string() + " is a symbolic link out of the directory, to " +
                place.string(),
            "Copy the directory with `cp -a`, replace the link with its target, and use the copy.");
    }
    if (const auto file = find(target)) {
        sizes_.emplace(link, file->size);
    }
    for (const auto& file : list(target)) {
        const auto path = link + file.path.substr(target.size());
        sizes_.emplace(path, file.size);
        directories_.insert(std::filesystem::path(path).parent_path());
    }
}

std::vector<DataFile> StoppedDirectory::list(std::string_view directory) const {
    const auto prefix = directory.empty() ? std::string() : std::string(directory) + '/';
    std::vector<DataFile> files;
    for (auto file = sizes_.lower_bound(prefix);
         file != sizes_.end() && file->first.starts_with(prefix); ++file) {
        files.push_back({file->first, file->second});
    }
    return files;
}

std::optional<DataFile> StoppedDirectory::find(std::string_view path) const {
    const auto file = sizes_.find(path);
    return file == sizes_.end() ? std::nullopt : std::optional(DataFile{file->first, file->second});
}

bool StoppedDirectory::has_directory(std::string_view directory) const {
    return directories_.contains(directory);
}

std::string_view StoppedDirectory::read(const DataFile& file, std::uint64_t offset,
                                        std::uint64_t size) {
    if (offset >= file.size) {
        return {};
    }
    size = std::min(size, file.size - offset);
    auto& window = window_of(file.path);
    if (offset < window.offset || offset + size > window.offset + window.bytes.size()) {
        if (before_read_) {
            before_read_();
        }
        window.offset = offset;
        window.bytes.resize(std::min(std::max(size, stopped_read_ahead), file.size - offset));
        try {
            read_noatime_at(window.descriptor, root_ / file.path, offset, window.bytes);
        } catch (...) {
            window.bytes.clear();
            throw;
        }
    }
    return std::string_view(window.bytes).substr(offset - window.offset, size);
}

StoppedDirectory::Window& StoppedDirectory::window_of(const std::string& path) {
    if (const auto open = std::ranges::find(windows_, path, &Window::path);
        open != windows_.end()) {
        return *open;
    }
    auto& window = windows_.at(oldest_window_);
    oldest_window_ = (oldest_window_ + 1) % windows_.size();
    window = {path, open_noatime(std::filesystem::weakly_canonical(root_ / path)), 0, {}};
    return window;
}

}  // namespace hot_backup
