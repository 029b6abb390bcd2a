// Faulty store: injects faults in front of any ObjectStore.
#pragma once

#include "sidecar/storage/object_store.hpp"

#include <functional>

namespace safety_test {

class FaultyStore final : public hot_backup::ObjectStore {
public:
    // Called before each call, which fails when it throws. May be empty.
    using Before = std::function<void()>;
    using Falsify = std::function<void(const std::string& prefix, Listing&)>;
    using StoreTime = hot_backup::StoreTime;

    // `falsify` outlives it, and may be empty.
    FaultyStore(std::unique_ptr<ObjectStore> store, Before before, const Falsify& falsify)
        : store_(std::move(store)), before_(std::move(before)), falsify_(falsify) {}

    std::optional<hot_backup::StoredObject> find(const std::string& key) override {
        return reach().find(key);
    }
    std::size_t read(const std::string& key, std::uint64_t offset,
                     std::span<char> buffer) override {
        return reach().read(key, offset, buffer);
    }
    void put(const std::string& key, std::string_view bytes) override { reach().put(key, bytes); }
    std::uint64_t part_size() const noexcept override { return store_->part_size(); }
    std::unique_ptr<hot_backup::Upload> begin_upload(const std::string& key) override {
        return reach().begin_upload(key);
    }
    void remove(const std::vector<std::string>& keys) override { reach().remove(keys); }
    bool removes_together() const noexcept override { return store_->removes_together(); }
    void retain(const std::string& key, StoreTime until) override { reach().retain(key, until); }
    void put_retained(const std::string& key, std::string_view bytes, StoreTime until) override {
        reach().put_retained(key, bytes, until);
    }
    Listing list(const std::string& prefix, std::string_view delimiter) override {
        auto listing = reach().list(prefix, delimiter);
        if (falsify_) {
            falsify_(prefix, listing);
        }
        return listing;
    }
    void abort_uploads(const std::string& prefix, const KeyFilter& is_spared) override {
        reach().abort_uploads(prefix, is_spared);
    }
    StoreTime now() override { return reach().now(); }

private:
    ObjectStore& reach() {
        if (before_) {
            before_();
        }
        return *store_;
    }

    std::unique_ptr<ObjectStore> store_;
    Before before_;
    const Falsify& falsify_;
};

}  // namespace safety_test
