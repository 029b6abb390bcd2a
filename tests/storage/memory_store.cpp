#include "tests/storage/memory_store.hpp"

#include "sidecar/base/error.hpp"

#include <atomic>

namespace storage_test {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

class MemoryUpload final : public Upload {
public:
    MemoryUpload(const MemoryStore& store, std::string key, unsigned number)
        : store_(store), key_(std::move(key)), number_(number) {}
    ~MemoryUpload() override {
        try {
            store_.pass();
            const std::lock_guard lock(store_.contents().mutex);
            store_.contents().uploads.erase(number_);
        } catch (const Error&) {
            // It stays, as what a process leaves that dies.
        }
    }
    void put_part(std::size_t index, std::string_view bytes) override {
        store_.pass();
        const std::lock_guard lock(store_.contents().mutex);
        parts_[index] = bytes;
    }
    void complete() override {
        store_.pass();
        std::string bytes;
        for (const auto& [index, part] : parts_) {
            if (bytes.size() != index * store_.part_size() || part.empty() ||
                part.size() > store_.part_size()) {
                throw std::logic_error("a part of a wrong length");
            }
            bytes += part;
        }
        store_.contents().put(key_, bytes);
    }

private:
    const MemoryStore& store_;
    std::string key_;
    unsigned number_;
    std::map<std::size_t, std::string> parts_;
};

StoredObject told(const std::string& key, const Contents::Object& object) {
    return {key,
            object.bytes.size(),
            object.tag,
            object.written,
            object.retained_until,
            object.archived};
}

}  // namespace

void Contents::put(const std::string& key, std::string bytes) {
    const std::lock_guard lock(mutex);
    requests.push_back("PUT " + key);
    objects[key] = {std::move(bytes), std::to_string(++last_number), StoreTime(clock)};
}

std::vector<std::string> Contents::keys() {
    const std::lock_guard lock(mutex);
    std::vector<std::string> keys;
    for (const auto& [key, object] : objects) {
        keys.push_back(key);
    }
    return keys;
}

void Contents::pass(std::chrono::milliseconds time) {
    const std::lock_guard lock(mutex);
    clock += time;
}

MemoryStore::MemoryStore(std::shared_ptr<Contents> contents, Before before, std::uint64_t part_size)
    : contents_(std::move(contents)), before_(std::move(before)), part_size_(part_size) {}

void MemoryStore::retain(const std::string& key, StoreTime until) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    auto& retained = contents_->objects.at(key).retained_until;
    if (until < retained) {
        throw std::logic_error("a lock is shortened");
    }
    retained = until;
}

void MemoryStore::put_retained(const std::string& key, std::string_view bytes, StoreTime until) {
    put(key, bytes);
    const std::lock_guard lock(contents_->mutex);
    contents_->objects.at(key).retained_until = until;
}

void MemoryStore::pass() const {
    if (before_) {
        before_();
    }
}

std::optional<StoredObject> MemoryStore::find(const std::string& key) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    contents_->requests.push_back("HEAD " + key);
    const auto found = contents_->objects.find(key);
    if (found == contents_->objects.end()) {
        return std::nullopt;
    }
    StoredObject object = told(key, found->second);
    object.observed = StoreTime(contents_->clock + contents_->response_skew);
    return object;
}

std::size_t MemoryStore::read(const std::string& key, std::uint64_t offset,
                              std::span<char> buffer) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    contents_->requests.push_back("GET " + key);
    const auto found = contents_->objects.find(key);
    if (found == contents_->objects.end()) {
        throw Error(ErrorCode::not_found, "there is no " + key);
    }
    if (found->second.archived) {
        throw Error(ErrorCode::failed, key + " is in cold storage");
    }
    const std::string& bytes = found->second.bytes;
    return offset < bytes.size() ? bytes.copy(buffer.data(), buffer.size(), offset) : 0;
}

void MemoryStore::put(const std::string& key, std::string_view bytes) {
    pass();
    contents_->put(key, std::string(bytes));
}

std::unique_ptr<Upload> MemoryStore::begin_upload(const std::string& key) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    const auto number = ++contents_->last_number;
    contents_->uploads[number] = key;
    return std::make_unique<MemoryUpload>(*this, key, number);
}

void MemoryStore::remove(const std::vector<std::string>& keys) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    ++contents_->removals;
    for (const auto& key : keys) {
        contents_->requests.push_back("DELETE " + key);
        if (contents_->undeletable && contents_->undeletable(key)) {
            throw Error(ErrorCode::failed, "cannot delete " + key, "Release its hold.");
        }
        contents_->objects.erase(key);
    }
}

ObjectStore::Listing MemoryStore::list(const std::string& prefix, std::string_view delimiter) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    Listing listing;
    for (auto object = contents_->objects.lower_bound(prefix);
         object != contents_->objects.end() && object->first.starts_with(prefix); ++object) {
        const auto& key = object->first;
        const auto end = delimiter.empty() ? std::string::npos : key.find(delimiter, prefix.size());
        if (end == std::string::npos) {
            listing.objects.push_back(told(key, object->second));
        } else if (auto below = key.substr(0, end + delimiter.size());
                   listing.prefixes.empty() || listing.prefixes.back() != below) {
            listing.prefixes.push_back(std::move(below));
        }
    }
    contents_->requests.insert(contents_->requests.end(), listing.objects.size() / 1000 + 1,
                               "LIST " + prefix);
    if (contents_->falsify) {
        contents_->falsify(prefix, listing);
    }
    return listing;
}

void MemoryStore::abort_uploads(const std::string& prefix, const KeyFilter& is_spared) {
    pass();
    const std::lock_guard lock(contents_->mutex);
    contents_->requests.emplace_back("LIST uploads");
    std::erase_if(contents_->uploads, [&](const auto& upload) {
        return upload.second.starts_with(prefix) && !(is_spared && is_spared(upload.second));
    });
}

StoreTime MemoryStore::now() {
    pass();
    const std::lock_guard lock(contents_->mutex);
    return StoreTime(contents_->clock);
}

MemoryStore::Before die_at(unsigned call, std::shared_ptr<bool> has_died) {
    return [call, has_died = std::move(has_died),
            calls = std::make_shared<std::atomic<unsigned>>(0)] {
        if (++*calls >= call) {
            std::atomic_ref<bool>{*has_died}.store(true);
            throw Error(ErrorCode::failed, "the store cannot be reached", "Look at the network.");
        }
    };
}

}  // namespace storage_test
