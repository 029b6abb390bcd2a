// A store in memory that several processes share, for tests: each has a MemoryStore of its own.
// Any call of one can fail, and one that has died never does anything again.
#pragma once

#include "sidecar/storage/object_store.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace storage_test {

using hot_backup::ObjectStore;
using hot_backup::StoredObject;
using hot_backup::StoreTime;
using hot_backup::Upload;

// What is in the store.
struct Contents {
    struct Object {
        std::string bytes;
        std::string tag;
        StoreTime written;
        StoreTime retained_until{};
        bool archived = false;  // in cold storage: it cannot be read
    };
    std::mutex mutex;
    std::map<std::string, Object> objects;
    std::map<unsigned, std::string> uploads;  // key of each that was begun and has not ended
    // May falsify the answer to a listing of this prefix.
    std::function<void(const std::string& prefix, ObjectStore::Listing&)> falsify;
    // Whether the deletion of this key is refused.
    std::function<bool(const std::string& key)> undeletable;
    // "PUT key", "LIST prefix" and so on; a listing once for each page of 1,000 keys.
    std::vector<std::string> requests;
    unsigned removals = 0;  // calls, each of which is one request
    unsigned last_number = 0;
    std::chrono::milliseconds clock{1'000'000'000};  // tests move it
    std::chrono::milliseconds response_skew{0};      // added to StoredObject::observed

    void put(const std::string& key, std::string bytes);
    std::vector<std::string> keys();
    void pass(std::chrono::milliseconds time);
};

class MemoryStore final : public ObjectStore {
public:
    // Called before each call, which fails when it throws.
    using Before = std::function<void()>;

    explicit MemoryStore(std::shared_ptr<Contents> contents, Before before = {},
                         std::uint64_t part_size = 5000);

    std::optional<StoredObject> find(const std::string& key) override;
    std::size_t read(const std::string& key, std::uint64_t offset, std::span<char> buffer) override;
    void put(const std::string& key, std::string_view bytes) override;
    std::uint64_t part_size() const noexcept override { return part_size_; }
    std::unique_ptr<Upload> begin_upload(const std::string& key) override;
    void remove(const std::vector<std::string>& keys) override;
    bool removes_together() const noexcept override { return true; }
    void retain(const std::string& key, StoreTime until) override;
    void put_retained(const std::string& key, std::string_view bytes, StoreTime until) override;
    Listing list(const std::string& prefix, std::string_view delimiter) override;
    void abort_uploads(const std::string& prefix, const KeyFilter& is_spared) override;
    StoreTime now() override;

    void pass() const;
    Contents& contents() const { return *contents_; }

private:
    std::shared_ptr<Contents> contents_;
    Before before_;
    std::uint64_t part_size_;
};

// Dies at a call: that one and all later ones fail.
MemoryStore::Before die_at(unsigned call, std::shared_ptr<bool> has_died);

}  // namespace storage_test
