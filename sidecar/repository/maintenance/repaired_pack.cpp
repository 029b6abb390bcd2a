#include "sidecar/repository/maintenance/repaired_pack.hpp"

#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {

RepairedPack::RepairedPack(const Repository& repository, const std::string& name,
                           std::function<void()> poll)
    : file_system_(repository.file_system()),
      path_(repository.pack_path(name)),
      poll_(std::move(poll)) {
    if (file_system_.has_holes()) {
        file_ = file_system_.open_or_create(path_);
        return;
    }
    original_ = file_system_.open(path_);
    copy_ = file_system_.new_file(path_);
}

void RepairedPack::write(std::uint64_t place, std::string_view bytes) {
    if (!original_) {
        file_->write_at(place, bytes);
        return;
    }
    copy_up_to(place);
    copy_->append(bytes);
    copied_ += bytes.size();
}

// By the blocks of encryption: one that is damaged becomes zeros, and takes no other one along.
void RepairedPack::copy_up_to(std::uint64_t end) {
    std::string block;
    for (; copied_ < end; copied_ += block.size()) {
        block.assign(std::min(end - copied_, block_content - copied_ % block_content), '\0');
        try {
            original_->read_at(copied_, block);
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
            std::ranges::fill(block, '\0');
        }
        copy_->append(block);
        poll_();
    }
}

void RepairedPack::finish() {
    if (!original_) {
        file_->sync();
        return;
    }
    copy_up_to(original_->status().size);
    copy_->commit();
}

}  // namespace hot_backup
