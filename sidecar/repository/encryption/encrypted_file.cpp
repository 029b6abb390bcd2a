#include "sidecar/repository/encryption/encrypted_file.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The maximum number of blocks per read.
constexpr std::uint64_t most_fetched = 17;

std::uint64_t blocks_of(std::uint64_t stored_bytes) {
    return (stored_bytes + block_size - 1) / block_size;
}

}  // namespace

// ---- Writing ------------------------------------------------------------------------------------

void EncryptedFile::write_at(std::uint64_t offset, std::string_view bytes) {
    if (mode_ != Mode::write) {
        throw Error(ErrorCode::failed,
                    "cannot write to " + path_.string() + ": it is open for reading",
                    "Please report this.");
    }
    while (!bytes.empty()) {
        const std::uint64_t skipped = offset % block_content;
        const auto part = bytes.substr(0, block_content - skipped);
        size_ = std::max(size_, offset + part.size());
        if (end_ && *end_ != last_block()) {
            turn_to(*end_);
            dirty_ = true;
        }
        turn_to(offset / block_content);
        std::string& content = written_->content;
        content.resize(std::max<std::size_t>(content.size(), skipped + part.size()), '\0');
        std::copy(part.begin(), part.end(), content.begin() + static_cast<std::ptrdiff_t>(skipped));
        dirty_ = true;
        offset += part.size();
        bytes.remove_prefix(part.size());
    }
}

void EncryptedFile::turn_to(std::uint64_t number) {
    if (written_ && written_->number == number) {
        return;
    }
    write_out();
    Block block{number, {}};
    if (number * block_size < stored_end_) {
        Fetched fetched;
        const auto stored = fetch(fetched, number, number);
        block.content.resize(content_size(stored.size()));
        decrypt(fetched, number, stored, block.content.data());
    }
    written_ = std::move(block);
}

void EncryptedFile::write_out() {
    if (!dirty_) {
        return;
    }
    if (!cipher_) {
        cipher_.emplace(*masters_);
    }
    const auto number = written_->number;
    const bool last = number == last_block();
    written_->content.resize(last ? size_ - number * block_content : block_content, '\0');
    cipher_->seal(number, last, written_->content, stored_);
    const std::uint64_t offset = number * block_size;
    in_order_ = in_order_ && offset == stored_end_;
    if (in_order_) {
        below_->append(stored_);
    } else {
        below_->write_at(offset, stored_);
    }
    stored_end_ = std::max(stored_end_, offset + stored_.size());
    if (last) {
        end_ = number;
    } else if (end_ == number) {
        end_.reset();
    }
    if (looked_at_ && looked_at_->number == number) {
        looked_at_.reset();
    }
    dirty_ = false;
}

void EncryptedFile::sync() {
    write_out();
    below_->sync();
}

void EncryptedFile::clear() {
    below_->clear();
    mode_ = Mode::write;
    cipher_.reset();
    looked_at_.reset();
    written_.reset();
    end_.reset();
    dirty_ = false;
    in_order_ = true;
    size_ = stored_end_ = 0;
}

FileStatus EncryptedFile::status() {
    FileStatus status = below_->status();
    status.size = mode_ == Mode::write ? size_ : content_size(status.size);
    return status;
}

// ---- Reading ------------------------------------------------------------------------------------

std::size_t EncryptedFile::read_at(std::uint64_t offset, std::span<char> buffer) {
    const std::uint64_t size = status().size;
    if (offset >= size || buffer.empty()) {
        return 0;
    }
    const std::uint64_t end = offset + std::min<std::uint64_t>(buffer.size(), size - offset);
    Fetched fetched;
    for (std::uint64_t place = offset; place < end;) {
        const std::uint64_t number = place / block_content;
        const std::uint64_t skipped = place % block_content;
        const std::uint64_t length = std::min(end - place, block_content - skipped);
        char* out = buffer.data() + (place - offset);
        const Block* known = written_ && written_->number == number       ? &*written_
                             : looked_at_ && looked_at_->number == number ? &*looked_at_
                                                                          : nullptr;
        if (known == nullptr) {
            const auto stored = fetch(fetched, number, (end - 1) / block_content);
            const std::uint64_t held = content_size(stored.size());
            if (mode_ == Mode::read && held < skipped + length) {
                throw Error(ErrorCode::damaged,
                            path_.string() + " became shorter while it was read");
            }
            if (skipped == 0 && length == held) {
                decrypt(fetched, number, stored, out);
                place += length;
                continue;
            }
            Block block{number, std::string(held, '\0')};
            decrypt(fetched, number, stored, block.content.data());
            looked_at_ = std::move(block);
            known = &*looked_at_;
        }
        // A block that is written may end before the file does: there are zeros behind it.
        const std::string_view content = known->content;
        const auto part = content.substr(std::min<std::size_t>(skipped, content.size()), length);
        std::fill(std::copy(part.begin(), part.end(), out), out + length, '\0');
        place += length;
    }
    return end - offset;
}

std::string_view EncryptedFile::fetch(Fetched& fetched, std::uint64_t number, std::uint64_t last) {
    const std::uint64_t known = blocks_of(fetched.bytes.size());
    if (number < fetched.first || number >= fetched.first + known) {
        const std::uint64_t count = std::min(last - number + 1, most_fetched);
        fetched.first = number;
        fetched.file_size = below_->status().size;
        fetched.bytes.resize(count * block_size);
        fetched.bytes.resize(below_->read_at(number * block_size, fetched.bytes));
    }
    return std::string_view(fetched.bytes)
        .substr((number - fetched.first) * block_size, block_size);
}

void EncryptedFile::decrypt(Fetched& fetched, std::uint64_t number, std::string_view stored,
                            char* content) {
    const std::uint64_t size = content_size(stored.size());
    const std::string problem = try_to_decrypt(fetched, number, stored, content);
    if (problem.empty()) {
        return;
    }
    if (mode_ != Mode::salvage) {
        throw Error(ErrorCode::damaged,
                    path_.string() + " is corrupt in its stored block " + std::to_string(number) +
                        ": " + problem,
                    "Run `verify` to list all corrupt files, and use another backup.");
    }
    std::fill_n(content, size, '\0');
}

std::string EncryptedFile::try_to_decrypt(Fetched& fetched, std::uint64_t number,
                                          std::string_view stored, char* content) {
    const auto head = read_block_head(stored);
    if (!head) {
        if (!is_hole(stored)) {
            return "its checksum does not match";
        }
        std::fill_n(content, content_size(stored.size()), '\0');
        return {};
    }
    const bool ends_here = number + 1 == blocks_of(fetched.file_size);
    if (mode_ == Mode::read && head->last != ends_here) {
        return ends_here ? "the file ends too early" : "there is data after its end";
    }
    BlockCipher& cipher = cipher_for(fetched, *head);
    if (!(cipher.key() == head->key)) {
        return "it belongs to another file";
    }
    return cipher.open(number, stored, content) ? "" : "authentication failed";
}

BlockCipher& EncryptedFile::cipher_for(Fetched& fetched, const BlockHead& head) {
    if (!cipher_) {
        auto key = head.key;
        if (fetched.first > 0) {
            std::string first(block_size, '\0');
            first.resize(below_->read_at(0, first));
            key = read_block_head(first).value_or(head).key;
        }
        cipher_.emplace(*masters_, std::move(key));
    }
    return *cipher_;
}

}  // namespace hot_backup
