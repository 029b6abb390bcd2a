#include "sidecar/storage/object/new_object.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {

void NewObject::append(std::string_view bytes) {
    size_ += bytes.size();
    while (!bytes.empty()) {
        // The last part has to have something in it.
        if (rest_.size() == store_.part_size()) {
            send(std::exchange(rest_, {}));
            rest_.reserve(store_.part_size());
        }
        const auto taken = bytes.substr(0, store_.part_size() - rest_.size());
        rest_ += taken;
        bytes.remove_prefix(taken.size());
    }
}

void NewObject::send(std::string part) {
    // One connection would wait for each answer. Each further one costs a part of memory.
    constexpr std::size_t at_once = 2;
    wait_for_parts(at_once - 1);
    if (!upload_) {
        upload_ = store_.begin_upload(key_);
    }
    sending_.push_back(
        std::async(std::launch::async, [&upload = *upload_, index = parts_++,
                                        part = std::move(part)] { upload.put_part(index, part); }));
}

void NewObject::wait_for_parts(std::size_t left) {
    while (sending_.size() > left) {
        auto oldest = std::move(sending_.front());
        sending_.pop_front();
        oldest.get();
    }
}

void NewObject::publish() {
    if (!upload_) {
        retained_until_ ? store_.put_retained(key_, rest_, *retained_until_)
                        : store_.put(key_, rest_);
        return;
    }
    send(std::exchange(rest_, {}));
    wait_for_parts(0);
    upload_->complete();
    if (retained_until_) {
        store_.retain(key_, *retained_until_);
    }
}

}  // namespace hot_backup
