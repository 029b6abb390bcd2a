// Memo: the most recently used results of a computation, shared between threads.
#pragma once

#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>

namespace hot_backup {

template <class Value>
class Memo {
public:
    using Shared = std::shared_ptr<const Value>;

    explicit Memo(std::size_t capacity) : capacity_(capacity) {}

    // Null if there is none.
    Shared find(const std::string& key) {
        const std::lock_guard lock(mutex_);
        const auto found = places_.find(key);
        if (found == places_.end()) {
            return nullptr;
        }
        entries_.splice(entries_.begin(), entries_, found->second);
        return found->second->second;
    }

    Shared put(const std::string& key, Value value) {
        auto shared = std::make_shared<const Value>(std::move(value));
        const std::lock_guard lock(mutex_);
        if (const auto found = places_.find(key); found != places_.end()) {
            entries_.erase(found->second);
        }
        places_[key] = entries_.emplace(entries_.begin(), key, shared);
        if (entries_.size() > capacity_) {
            places_.erase(entries_.back().first);
            entries_.pop_back();
        }
        return shared;
    }

    // Several threads may compute the same value at once.
    Shared get(const std::string& key, const auto& compute) {
        const auto known = find(key);
        return known ? known : put(key, compute());
    }

private:
    using Entries = std::list<std::pair<std::string, Shared>>;

    const std::size_t capacity_;
    std::mutex mutex_;
    Entries entries_;  // the most recently used first
    std::unordered_map<std::string, typename Entries::iterator> places_;
};

}  // namespace hot_backup
