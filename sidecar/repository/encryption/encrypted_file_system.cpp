#include "sidecar/repository/encryption/encrypted_file_system.hpp"

#include "sidecar/repository/encryption/encrypted_file.hpp"
#include "sidecar/repository/encryption/rewritten_file.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {

bool EncryptedFileSystem::is_encrypted(const Path& path) const {
    const Path directory = path.parent_path();
    return directory.parent_path() == repository_ &&
           std::ranges::contains(backup_directories, directory.filename().native());
}

std::unique_ptr<OpenFile> EncryptedFileSystem::create(const Path& path) {
    auto file = below_.create(path);
    return is_encrypted(path) ? std::make_unique<EncryptedFile>(std::move(file), path, masters_,
                                                                EncryptedFile::Mode::write)
                              : std::move(file);
}

std::unique_ptr<NewFile> EncryptedFileSystem::new_file(const Path& path, Writers writers) {
    auto file = below_.new_file(path, writers);
    if (is_encrypted(path)) {
        file->add_layer<EncryptedFile>(path, masters_, EncryptedFile::Mode::write);
    }
    return file;
}

std::unique_ptr<OpenFile> EncryptedFileSystem::open(const Path& path, OpenMode mode) {
    auto file = below_.open(path, mode);
    if (mode == OpenMode::lock || !is_encrypted(path)) {
        return file;
    }
    if (mode != OpenMode::write) {
        return std::make_unique<EncryptedFile>(std::move(file), path, masters_,
                                               EncryptedFile::Mode::read);
    }
    if (file->status().size == 0) {
        return std::make_unique<EncryptedFile>(std::move(file), path, masters_,
                                               EncryptedFile::Mode::write);
    }
    return std::make_unique<RewrittenFile>(below_, std::move(file), path, masters_);
}

std::optional<FileStatus> EncryptedFileSystem::status(const Path& path) {
    auto status = below_.status(path);
    if (status && status->type == FileStatus::Type::file && is_encrypted(path)) {
        status->size = content_size(status->size);
    }
    return status;
}

void EncryptedFileSystem::prefetch(const Path& path, ByteRange range) {
    if (is_encrypted(path)) {
        const std::uint64_t first = range.offset / block_content;
        const std::uint64_t end = (range.offset + range.size + block_content - 1) / block_content;
        range = {first * block_size, (end - first) * block_size};
    }
    below_.prefetch(path, range);
}

bool EncryptedFileSystem::punch_holes(const Path& path, const std::vector<ByteRange>& ranges) {
    if (!is_encrypted(path)) {
        return below_.punch_holes(path, ranges);
    }
    const auto status = below_.status(path);
    const std::uint64_t stored = status ? status->size : 0;
    const std::uint64_t content = content_size(stored);
    std::vector<ByteRange> blocks;
    for (const ByteRange& range : ranges) {
        const std::uint64_t begin = (range.offset + block_content - 1) / block_content * block_size;
        const std::uint64_t end = range.offset + range.size;
        // The last block is whole where the file ends.
        const std::uint64_t stored_end = end == content ? stored : end / block_content * block_size;
        if (begin < stored_end) {
            blocks.push_back({begin, stored_end - begin});
        }
    }
    return blocks.empty() || below_.punch_holes(path, blocks);
}

}  // namespace hot_backup
