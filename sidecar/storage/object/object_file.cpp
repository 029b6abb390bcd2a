#include "sidecar/storage/object/object_file.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace hot_backup {
namespace {

// Eight megabytes: at this size, transfer time exceeds request latency.
constexpr std::uint64_t longest_run = 32;

std::size_t copy_part(std::string_view bytes, std::uint64_t offset, std::span<char> buffer) {
    return offset < bytes.size() ? bytes.copy(buffer.data(), buffer.size(), offset) : 0;
}

}  // namespace

FileIdentity identity_of(const StoredObject& object) {
    const std::hash<std::string> hash;
    return {hash(object.key), hash(object.tag)};
}

FileStatus status_of(const StoredObject& object) {
    return {FileStatus::Type::file,
            object.size,
            identity_of(object),
            object.written.time_since_epoch(),
            0,
            object.archived};
}

void UnchangingFile::append(std::string_view bytes) {
    write_at(status().size, bytes);
}

void UnchangingFile::write_at(std::uint64_t /*offset*/, std::string_view /*bytes*/) {
    throw SystemError(EOPNOTSUPP, "modify part of", path_);
}

void UnchangingFile::clear() {
    throw SystemError(EOPNOTSUPP, "empty", path_);
}

bool UnchangingFile::try_lock() {
    throw SystemError(EOPNOTSUPP, "lock", path_);
}

ObjectReader::ObjectReader(Path path, StoredObject object, BlockCache& blocks,
                           std::function<void()> on_missing)
    : UnchangingFile(std::move(path)),
      object_(std::move(object)),
      blocks_(blocks),
      on_missing_(std::move(on_missing)) {
    // A small one may have been replaced since its size was told. What is read is one or the other.
    if (object_.size > 0 && object_.size < BlockCache::block_size) {
        object_.size = block(0, 1)->size();
    }
}

std::size_t ObjectReader::read_at(std::uint64_t offset, std::span<char> buffer) {
    std::size_t filled = 0;
    while (filled < buffer.size() && offset + filled < object_.size) {
        const auto place = offset + filled;
        const auto last = std::min(offset + buffer.size(), object_.size) - 1;
        const auto number = place / BlockCache::block_size;
        const auto bytes = block(number, last / BlockCache::block_size - number + 1);
        const auto skipped = static_cast<std::size_t>(place % BlockCache::block_size);
        if (skipped >= bytes->size()) {
            break;
        }
        filled += bytes->copy(buffer.data() + filled, buffer.size() - filled, skipped);
    }
    return filled;
}

BlockCache::Block ObjectReader::block(std::uint64_t number, std::uint64_t needed) {
    return ask_store(path(), "read from", [&] {
        auto found = blocks_.find(object_, number);
        while (!found.valid()) {
            run_ = number == next_ ? std::clamp<std::uint64_t>(4 * run_, 1, longest_run) : 1;
            auto gap = blocks_.reserve(object_, number, std::max(run_, needed));
            asked_for_ = number + gap.blocks.size();
            if (gap.blocks.empty()) {
                found = blocks_.find(object_, number);  // another thread was faster
                continue;
            }
            found = gap.first_block;
            blocks_.read(std::move(gap));
        }
        next_ = number + 1;
        read_ahead(number);
        try {
            return found.get();
        } catch (const Error& error) {
            if (error.code() == ErrorCode::not_found) {
                on_missing_();
            }
            throw;
        }
    });
}

// Starts the next fetch once the reader reaches the most recently requested blocks.
void ObjectReader::read_ahead(std::uint64_t number) {
    const bool busy =
        ahead_.valid() && ahead_.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
    if (busy || run_ < longest_run || number + run_ < asked_for_ || number >= asked_for_ ||
        asked_for_ * BlockCache::block_size >= object_.size) {
        return;
    }
    auto gap = blocks_.reserve(object_, asked_for_, run_);
    asked_for_ += std::max<std::size_t>(gap.blocks.size(), 1);
    if (!gap.blocks.empty()) {
        ahead_ = std::async(
            std::launch::async,
            [&blocks = blocks_, gap = std::move(gap)]() mutable { blocks.read(std::move(gap)); });
    }
}

LoadedObject::LoadedObject(Path path, StoredObject object, std::string bytes)
    : UnchangingFile(std::move(path)), object_(std::move(object)), bytes_(std::move(bytes)) {
    object_.size = bytes_.size();
}

std::size_t LoadedObject::read_at(std::uint64_t offset, std::span<char> buffer) {
    return copy_part(bytes_, offset, buffer);
}

LockedObject::LockedObject(Path path, std::string key, LockContext& context,
                           bool keeps_held_listing)
    : UnchangingFile(std::move(path)),
      key_(std::move(key)),
      context_(context),
      keeps_held_listing_(keeps_held_listing) {}

void LockedObject::sync() {
    ask_store(path(), "write to", [&] { context_.store.put(key_, content_); });
    context_.index.note_written(key_);
}

std::size_t LockedObject::read_at(std::uint64_t offset, std::span<char> buffer) {
    if (claim_) {
        return copy_part(content_, offset, buffer);
    }
    try {
        return context_.store.read(key_, offset, buffer);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        return 0;  // its holder has just finished
    }
}

FileStatus LockedObject::status() {
    const auto found = ask_store(path(), "examine", [&] { return context_.store.find(key_); });
    return status_of(found.value_or(StoredObject{key_, 0, {}, {}}));
}

bool LockedObject::try_lock_for(std::string_view holder, std::string_view token) {
    claim_ = ask_store(path(), "lock", [&] {
        return StoreLock::make(context_.store, key_ + ".claims/", context_.times, holder, &rivals_,
                               &context_.abandoned, token);
    });
    if (rivals_.found_dead) {
        context_.found_dead = true;
    }
    if (claim_ && !(keeps_held_listing_ && context_.index.is_held())) {
        // What others did before is to be seen from here on.
        context_.index.forget();
    }
    return claim_ != nullptr;
}

bool LockedObject::is_held() const {
    return ask_store(path(), "examine", [&] {
        const auto found = context_.store.find(key_);
        return found && claim_ && claim_->confirm_at(found->observed);
    });
}

std::size_t ClaimedLock::read_at(std::uint64_t offset, std::span<char> buffer) {
    // The holder of a lease is named in the file.
    return rival().empty() ? LockedObject::read_at(offset, buffer)
                           : copy_part(rival(), offset, buffer);
}

}  // namespace hot_backup
