#include "sidecar/undo/sweep/live_spool.hpp"

#include "sidecar/storage/node_file.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <algorithm>

namespace hot_backup {

LiveSpool::LiveSpool(const std::string& directory, Timestamp started) {
    constexpr int attempts = 100;
    for (int attempt = 0; attempt < attempts; ++attempt) {
        files_.emplace(LiveDirectory::Roots{{"data", directory}});
        auto spool = open_undo_spool(*files_, names_in_directory(directory), started);
        // The plugin deletes that file first.
        if (spool && files_->find("origin")) {
            spool_.emplace(std::move(*spool));
            return;
        }
    }
    throw Error(ErrorCode::failed, "the spool " + directory + " is missing, or keeps changing");
}

SpoolReplacement::SpoolReplacement(const std::string& directory)
    : temporary_(directory + "/replacement"),
      file_(open_target(temporary_, O_WRONLY | O_CREAT | O_TRUNC)) {}

void SpoolReplacement::append(std::string_view bytes) {
    constexpr std::size_t buffer_size = std::size_t{1} << 20;
    buffer_ += bytes;
    if (buffer_.size() >= buffer_size) {
        flush();
    }
}

void SpoolReplacement::flush() {
    write_at(file_, buffer_, written_, temporary_);
    written_ += buffer_.size();
    buffer_.clear();
}

// There is no sync, which would delay the broker's. Checksums reveal what a power failure leaves.
void SpoolReplacement::commit(std::string_view name) {
    flush();
    if (::rename(temporary_.c_str(), (temporary_.parent_path() / name).c_str()) != 0) {
        throw SystemError(errno, "rename", temporary_);
    }
}

void replace_spool_file(const std::string& directory, std::string_view name,
                        std::string_view bytes) {
    SpoolReplacement file(directory);
    file.append(bytes);
    file.commit(name);
}

std::vector<std::string> names_in_directory(const std::string& directory) {
    std::vector<std::string> names;
    // The dot resolves a directory that is a symbolic link.
    if (auto listed = list_directory(directory + "/.")) {
        for (auto& entry : listed->names) {
            names.push_back(std::move(entry.name));
        }
    }
    std::ranges::sort(names);
    return names;
}

}  // namespace hot_backup
