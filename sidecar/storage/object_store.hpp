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

// A timestamp from the storage's clock.
using StoreTime = Timestamp;

// Holds the short-lived objects used to test object lock support.
inline constexpr std::string_view probe_directory = "probes";

struct StoredObject {
    std::string key;
    std::uint64_t size = 0;
    std::string tag;  // changes whenever the content does
    StoreTime written{};
    StoreTime retained_until{};  // end of the object lock; set only by find()
    bool archived = false;       // in cold storage: readable only while a restored copy exists
    StoreTime observed{};        // when the storage responded; set only by find()
};

// A multipart upload. The object exists only after complete(); otherwise the destructor discards
// the parts, if the storage is reachable.
class Upload {
public:
    Upload() = default;
    Upload(const Upload&) = delete;
    Upload& operator=(const Upload&) = delete;
    virtual ~Upload() = default;

    // Uploads part `index`, counted from 0. All parts but the last have ObjectStore::part_size()
    // bytes. Several threads may upload different parts concurrently.
    virtual void put_part(std::size_t index, std::string_view bytes) = 0;
    virtual void complete() = 0;
};

class ObjectStore {
public:
    ObjectStore() = default;
    ObjectStore(const ObjectStore&) = delete;
    ObjectStore& operator=(const ObjectStore&) = delete;
    virtual ~ObjectStore() = default;

    // Returns the object's metadata; nothing if it does not exist.
    virtual std::optional<StoredObject> find(const std::string& key) = 0;
    // Fills the buffer from `offset` on; returns less than its size only at the end of the object.
    // Error not_found: the object does not exist.
    virtual std::size_t read(const std::string& key, std::uint64_t offset,
                             std::span<char> buffer) = 0;
    // Creates or replaces the object.
    virtual void put(const std::string& key, std::string_view bytes) = 0;
    virtual std::uint64_t part_size() const noexcept = 0;
    virtual std::unique_ptr<Upload> begin_upload(const std::string& key) = 0;
    // Deletes the objects. Missing keys are ignored.
    virtual void remove(const std::vector<std::string>& keys) = 0;
    // Whether that takes one request for many keys.
    virtual bool removes_together() const noexcept { return false; }
    // Object lock: protects the object's current content from destruction until `until`. The
    // retention can be extended but never shortened.
    virtual void retain(const std::string& key, StoreTime until) = 0;
    // put() and retain() as one atomic operation.
    virtual void put_retained(const std::string& key, std::string_view bytes, StoreTime until) = 0;

    struct Listing {
        std::vector<StoredObject> objects;  // in byte order of their keys
        std::vector<std::string> prefixes;  // common prefixes up to the delimiter, in byte order
    };
    // Lists the objects whose keys begin with `prefix`. Keys that contain `delimiter` after the
    // prefix are reported only as common prefixes.
    virtual Listing list(const std::string& prefix, std::string_view delimiter = {}) = 0;
    using KeyFilter = std::function<bool(const std::string& key)>;
    // Aborts the abandoned multipart uploads below the prefix.
    virtual void abort_uploads(const std::string& prefix, const KeyFilter& is_spared = {}) = 0;

    virtual StoreTime now() = 0;
};

}  // namespace hot_backup
