#include "sidecar/storage/object/store_lock.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/process_identity.hpp"
#include "sidecar/base/random_uuid.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <random>
#include <system_error>

namespace hot_backup {
namespace {

constexpr std::size_t longest_claim = 4096;

std::string link_target(const char* path) {
    std::error_code error;
    return std::filesystem::read_symlink(path, error).string();
}

// What process numbers mean the same in: this machine since it booted, and its container. Empty
// where /proc is that of another one, or does not say.
std::string process_space(const ProcessIdentity& self) {
    const auto space = link_target("/proc/self/ns/pid");
    const bool own = link_target("/proc/self") == std::to_string(self.pid);
    return own && !space.empty() && !self.boot_id.empty() ? self.boot_id + " " + space : "";
}

std::string describe_owner(std::string_view holder) {
    const auto self = this_process();
    OrderedJson json{{"host", self.host},
                     {"pid", self.pid},
                     {"process_start", self.process_start},
                     {"process_space", process_space(self)}};
    if (!holder.empty()) {
        json["holder"] = holder;
    }
    return to_line(json) + '\n';
}

std::string holder_in(const std::string& content) {
    try {
        return parse_object(content).text("holder");
    } catch (const BadField&) {
        return {};
    }
}

// Whether a process of this machine made the claim, and has ended.
bool has_owner_ended(const std::string& content) {
    try {
        const Fields fields = parse_object(content);
        const auto space = fields.text("process_space");
        return !space.empty() && space == process_space(this_process()) &&
               process_start_of(static_cast<std::int64_t>(fields.number("pid"))) !=
                   fields.number("process_start");
    } catch (const BadField&) {
        return false;
    }
}

// Longer each time: every look costs requests.
void pause_for_a_random_while(int looks) {
    std::random_device random;
    std::this_thread::sleep_for(std::chrono::milliseconds(
        std::uniform_int_distribution<int>(10, 60)(random) << std::min(looks, 3)));
}

}  // namespace

std::unique_ptr<StoreLock> StoreLock::make(ObjectStore& store, const std::string& prefix,
                                           const StoreLockTimes& times, std::string_view holder,
                                           RivalClaims* rivals) {
    std::unique_ptr<StoreLock> claim(new StoreLock(store, prefix + random_uuid(), times, holder));
    claim->put();
    const auto give_up = Clock::now() + 2 * times.undecided_for;
    for (int looks = 0;; ++looks) {
        const auto others = claim->look(prefix);
        if (rivals != nullptr) {
            *rivals = {others.claims.holder, rivals->found_dead || others.claims.found_dead};
        }
        if (others.first.empty()) {
            claim->renewal_ =
                std::jthread([&own = *claim](const std::stop_token& stop) { own.renew(stop); });
            return claim;
        }
        // The first one by name waits for the others to give up: else all might do so, again and
        // again.
        if (!others.undecided || others.first < claim->key_ || Clock::now() > give_up) {
            return nullptr;
        }
        pause_for_a_random_while(looks);
    }
}

StoreLock::StoreLock(ObjectStore& store, std::string key, const StoreLockTimes& times,
                     std::string_view holder)
    : store_(store), key_(std::move(key)), times_(times), owner_(describe_owner(holder)) {
    held_until_ = (Clock::now() + times_.held_for).time_since_epoch().count();
}

StoreLock::~StoreLock() {
    if (renewal_.joinable()) {
        renewal_.request_stop();
        renewal_.join();
    }
    try {
        store_.remove({key_});
    } catch (const std::exception&) {
        // It dies by itself.
    }
}

bool StoreLock::is_held() const {
    return Clock::now().time_since_epoch().count() < held_until_;
}

void StoreLock::put() {
    const auto begun = Clock::now();
    store_.put(key_, owner_);
    // One that came too late is of no use: somebody may have taken the old one for dead.
    if (is_held()) {
        held_until_ = (begun + times_.held_for).time_since_epoch().count();
    }
}

void StoreLock::renew(const std::stop_token& stop) {
    std::unique_lock lock(mutex_);
    while (is_held()) {
        wakeup_.wait_for(lock, stop, times_.renewed_every, [] { return false; });
        if (stop.stop_requested() || !is_held()) {
            return;
        }
        try {
            put();
        } catch (const std::exception&) {
            // There is time for another try.
        }
    }
}

StoreLock::Others StoreLock::look(const std::string& prefix) const {
    auto claims = store_.list(prefix).objects;
    std::erase_if(claims, [&](const StoredObject& claim) { return claim.key == key_; });
    Others others;
    if (claims.empty()) {
        return others;
    }
    const auto now = store_.now();
    std::vector<std::string> dead;
    others.undecided = true;
    for (const StoredObject& claim : claims) {
        const bool has_expired = now - claim.written >= times_.dead_after;
        const auto content = has_expired ? std::nullopt : read(claim);
        if (has_expired || (content && has_owner_ended(*content))) {
            dead.push_back(claim.key);
            continue;
        }
        if (!content) {
            continue;
        }
        if (others.first.empty() || claim.key < others.first) {
            others.first = claim.key;
            others.claims.holder = holder_in(*content);
        }
        others.undecided = others.undecided && now - claim.written < times_.undecided_for;
    }
    if (!dead.empty()) {
        store_.remove(dead);
        others.claims.found_dead = true;
    }
    return others;
}

std::optional<std::string> StoreLock::read(const StoredObject& claim) const {
    try {
        std::string content(longest_claim, '\0');
        content.resize(store_.read(claim.key, 0, content));
        return content;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        return std::nullopt;
    }
}

}  // namespace hot_backup
