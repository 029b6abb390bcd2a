#include "sidecar/repository/encryption/rewritten_file.hpp"

#include <algorithm>

namespace hot_backup {

RewrittenFile::RewrittenFile(FileSystem& below, std::unique_ptr<OpenFile> file, Path path,
                             std::shared_ptr<const MasterKeys> masters)
    : below_(below),
      path_(std::move(path)),
      masters_(std::move(masters)),
      old_(std::make_unique<EncryptedFile>(std::move(file), path_, masters_,
                                           EncryptedFile::Mode::salvage)) {}

std::uint64_t RewrittenFile::size() {
    return std::max(carried_, old_->status().size);
}

void RewrittenFile::write_at(std::uint64_t offset, std::string_view bytes) {
    if (!new_) {
        new_ = below_.new_file(path_);
        new_->add_layer<EncryptedFile>(path_, masters_, EncryptedFile::Mode::write);
    }
    carry_over(offset);
    new_->content().write_at(offset, bytes);
    carried_ = std::max(carried_, offset + bytes.size());
}

void RewrittenFile::carry_over(std::uint64_t end) {
    end = std::min(end, old_->status().size);
    while (carried_ < end) {
        buffer_.resize(std::min(end - carried_, block_content - carried_ % block_content));
        buffer_.resize(old_->read_at(carried_, buffer_));
        // What was given back takes no space in the new file either. Its end has to be there.
        if (!is_hole(buffer_) || carried_ + buffer_.size() == old_->status().size) {
            new_->content().write_at(carried_, buffer_);
        }
        carried_ += buffer_.size();
    }
}

std::size_t RewrittenFile::read_at(std::uint64_t offset, std::span<char> buffer) {
    if (offset >= carried_) {
        return old_->read_at(offset, buffer);
    }
    const auto there = std::min<std::uint64_t>(buffer.size(), carried_ - offset);
    const auto got = new_->content().read_at(offset, buffer.first(there));
    return got < buffer.size() ? got + old_->read_at(offset + got, buffer.subspan(got)) : got;
}

FileStatus RewrittenFile::status() {
    FileStatus status = old_->status();
    status.size = size();
    return status;
}

void RewrittenFile::clear() {
    new_.reset();
    carried_ = 0;
    old_->clear();
}

void RewrittenFile::write_behind(std::uint64_t window) {
    if (new_) {
        new_->content().write_behind(window);
    }
}

void RewrittenFile::sync() {
    if (!new_) {
        return;
    }
    carry_over(old_->status().size);
    new_->commit();
    new_.reset();
    carried_ = 0;
    old_ = std::make_unique<EncryptedFile>(below_.open(path_), path_, masters_,
                                           EncryptedFile::Mode::salvage);
}

}  // namespace hot_backup
