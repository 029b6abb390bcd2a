// Object storage interface: the operations of S3-compatible storage, independent of the protocol.
//
// There are no directories, renames or locks; an object exists completely or not at all. A write is
// visible to every later read and listing. A call retries transient failures for as long as it is
// allowed to, so it may take minutes; then it throws Error with the storage's name, its response
// and a hint.
//
// Several threads may share an ObjectStore; one at a time may use an Upload.
#pragma once

#include "sidecar/base/timestamp.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// By the clock of the store.
using StoreTime = Timestamp;

// Holds the short-lived objects on which a store tries its object lock.
inline constexpr std::string_view probe_directory = "probes";

struct StoredObject {
    std::string key;
    std::uint64_t size = 0;
    std::string tag;  // another one when the content is another one
    StoreTime written{};
    StoreTime retained_until{};  // by object lock; only find() knows
    bool archived = false;       // in cold storage: readable only while a restored copy exists
    StoreTime observed{};        // when the storage responded; only find() knows
};

// An object that is written in parts. Without complete() there is none; its destructor lets the
// store forget the parts, as far as it can be reached.
class Upload {
public:
    Upload() = default;
    Upload(const Upload&) = delete;
    Upload& operator=(const Upload&) = delete;
    virtual ~Upload() = default;

    // Each but the last one has the size that ObjectStore::part_size() says. They are counted from
    // 0, and several threads may put one each.
    virtual void put_part(std::size_t index, std::string_view bytes) = 0;
    virtual void complete() = 0;
};

class ObjectStore {
public:
    ObjectStore() = default;
    ObjectStore(const ObjectStore&) = delete;
    ObjectStore& operator=(const ObjectStore&) = delete;
    virtual ~ObjectStore() = default;

    // Nothing when there is none.
    virtual std::optional<StoredObject> find(const std::string& key) = 0;
    // Fills the buffer from `offset` on; returns less than its size only at the end of the object.
    // Error not_found: there is none.
    virtual std::size_t read(const std::string& key, std::uint64_t offset,
                             std::span<char> buffer) = 0;
    // Replaces what is there.
    virtual void put(const std::string& key, std::string_view bytes) = 0;
    virtual std::uint64_t part_size() const noexcept = 0;
    virtual std::unique_ptr<Upload> begin_upload(const std::string& key) = 0;
    // Does nothing for those that are not there.
    virtual void remove(const std::vector<std::string>& keys) = 0;
    // Object lock: nobody can destroy what the object holds now before that time. It can be put
    // off, never brought forward.
    virtual void retain(const std::string& key, StoreTime until) = 0;
    // put() and retain(), both or neither.
    virtual void put_retained(const std::string& key, std::string_view bytes, StoreTime until) = 0;

    struct Listing {
        std::vector<StoredObject> objects;  // in byte order of their keys
        std::vector<std::string> prefixes;  // that end at the delimiter, likewise
    };
    // All whose key begins with `prefix`. With a delimiter those that have it after the prefix are
    // only told as prefixes.
    virtual Listing list(const std::string& prefix, std::string_view delimiter = {}) = 0;
    using KeyFilter = std::function<bool(const std::string& key)>;
    // Lets the store forget the uploads below the prefix that nobody will complete.
    virtual void abort_uploads(const std::string& prefix, const KeyFilter& is_spared = {}) = 0;

    virtual StoreTime now() = 0;
};

}  // namespace hot_backup
