// Object writer: writes an object sequentially. The object does not exist until publish().
//
// A small object is buffered and sent whole. For a larger one some parts upload while the next is
// written, so memory is bounded by a few parts, whatever its size.
#pragma once

#include "sidecar/storage/object_store.hpp"

#include <algorithm>
#include <deque>
#include <future>
#include <memory>
#include <string>
#include <string_view>

namespace hot_backup {

class NewObject {
public:
    NewObject(ObjectStore& store, std::string key) : store_(store), key_(std::move(key)) {}

    void append(std::string_view bytes);
    std::uint64_t size() const noexcept { return size_; }
    // The entire content; null once a part has been sent.
    const std::string* content() const noexcept { return upload_ ? nullptr : &rest_; }

    // Sets an object lock retention, which takes effect at publish().
    void retain(StoreTime until) {
        retained_until_ = std::max(retained_until_.value_or(until), until);
    }

    // Completes the object. It is fully stored when this returns.
    void publish();
    const std::string& key() const noexcept { return key_; }

private:
    void send(std::string part);
    // Waits until at most `left` parts are in flight.
    void wait_for_parts(std::size_t left);

    ObjectStore& store_;
    const std::string key_;
    std::string rest_;  // buffered bytes not yet sent
    std::uint64_t size_ = 0;
    std::optional<StoreTime> retained_until_;
    std::unique_ptr<Upload> upload_;
    std::size_t parts_ = 0;
    std::deque<std::future<void>> sending_;  // must be destroyed before upload_
};

}  // namespace hot_backup
