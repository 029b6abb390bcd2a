#include "sidecar/storage/object/store_lock.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/base/process_identity.hpp"
#include "sidecar/base/random_uuid.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <random>
#include <system_error>

namespace hot_backup {
namespace {

constexpr std::size_t longest_claim = 4096;
// Replaces the content of a claim that the storage refuses to delete.
constexpr std::string_view released_claim = "{\"released\":true}\n";
constexpr std::string_view standing_mark = "standing-";
// It covers the uploads of an ordinary round.
constexpr std::chrono::milliseconds standing_proof_time{500};

StoreLockTimes times_of(std::string_view key, StoreLockTimes times) {
    if (is_standing_claim(key)) {
        times.renewed_every = std::chrono::seconds(20);
        times.held_for = std::chrono::seconds(40);
        times.dead_after = std::chrono::minutes(1);
    }
    return times;
}

// Shared claims sort before any UUID and so win a tie: an ally may already hold the lock.
std::string stem_of(const std::string& prefix, std::string_view token) {
    return token.empty() ? prefix : prefix + "0-" + std::string(token) + '.';
}

std::string link_target(const char* path) {
    std::error_code error;
    return std::filesystem::read_symlink(path, error).string();
}

// Identifies the scope in which PIDs are comparable: the boot ID and the PID namespace. Empty if
// /proc belongs to another namespace or lacks this information.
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

// With `hidepid`, /proc omits the processes of other users, but kill() still finds them.
bool has_process_ended(pid_t pid, std::uint64_t start) {
    if (const auto found = process_start_of(pid)) {
        return *found != start;
    }
    const bool is_zombie = !text_of_file("/proc/" + std::to_string(pid) + "/stat").empty();
    return is_zombie || (::kill(pid, 0) != 0 && errno == ESRCH);
}

// Whether a process of this machine made the claim, and has ended.
bool has_owner_ended(const std::string& content) {
    try {
        const Fields fields = parse_object(content);
        const auto space = fields.text("process_space");
        return !space.empty() && space == process_space(this_process()) &&
               has_process_ended(static_cast<pid_t>(fields.number("pid")),
                                 fields.number("process_start"));
    } catch (const BadField&) {
        return false;
    }
}

// The pause grows with each attempt, because every check costs requests.
void pause_for_a_random_while(int looks) {
    std::random_device random;
    std::this_thread::sleep_for(std::chrono::milliseconds(
        std::uniform_int_distribution<int>(10, 60)(random) << std::min(looks, 3)));
}

}  // namespace

std::string standing_token(std::string_view group) {
    return std::string(standing_mark).append(group);
}

bool is_standing_claim(std::string_view key) {
    return key.substr(key.rfind('/') + 1).contains(standing_mark);
}

std::unique_ptr<StoreLock> StoreLock::make(ObjectStore& store, const std::string& prefix,
                                           const StoreLockTimes& times, std::string_view holder,
                                           RivalClaims* rivals, AbandonedClaims* abandoned,
                                           std::string_view token) {
    std::unique_ptr<StoreLock> claim(new StoreLock(store, prefix, token, times, holder, abandoned));
    claim->put();
    const auto give_up = time_since_boot() + 2 * times.undecided_for;
    for (int looks = 0;; ++looks) {
        const auto others = claim->look();
        if (rivals != nullptr) {
            *rivals = {others.claims.holder, rivals->found_dead || others.claims.found_dead};
        }
        if (others.first.empty()) {
            claim->renewal_ = repeat_in_background(claim->own_times_.renewed_every,
                                                   [&own = *claim] { return own.renew(); });
            return claim;
        }
        // The first one by name waits for the others to give up: else all might do so, again and
        // again.
        if (!others.undecided || others.first < claim->key_ || time_since_boot() > give_up) {
            claim->asks_to_yield_ = others.has_standing;
            return nullptr;
        }
        pause_for_a_random_while(looks);
    }
}

StoreLock::StoreLock(ObjectStore& store, std::string prefix, std::string_view token,
                     const StoreLockTimes& times, std::string_view holder,
                     AbandonedClaims* abandoned)
    : store_(store),
      prefix_(std::move(prefix)),
      key_(stem_of(prefix_, token) + random_uuid()),
      allies_(token.empty() ? key_ : stem_of(prefix_, token)),
      times_(times),
      own_times_(times_of(key_, times)),
      owner_(describe_owner(holder)),
      abandoned_(abandoned),
      held_until_(times_.clock() + own_times_.held_for) {}

StoreLock::~StoreLock() {
    renewal_ = {};
    try {
        release();
    } catch (const std::exception&) {
        if (abandoned_ != nullptr) {
            abandoned_->add(key_);
        }
    }
}

void StoreLock::release() {
    if (asks_to_yield_) {
        store_.put(key_, released_claim);
        return;
    }
    // Storage that does not respond is not waited for twice.
    const auto deadline = times_.clock() + std::chrono::seconds(2);
    try {
        store_.remove({key_});
    } catch (const Error&) {
        if (!written_ || times_.clock() > deadline) {
            throw;
        }
        store_.put(key_, released_claim);
    }
}

bool StoreLock::is_held() const {
    const std::lock_guard lock(mutex_);
    return times_.clock() < held_until_;
}

// The lease has to last until the next renewal.
bool StoreLock::may_have_expired(StoreTime written, StoreTime time) const {
    return time - written >= own_times_.dead_after - own_times_.renewed_every;
}

std::optional<StoredObject> StoreLock::examine() {
    const auto asked = times_.clock();
    return judge(store_.find(key_), asked);
}

std::optional<StoredObject> StoreLock::judge(std::optional<StoredObject> claim,
                                             std::chrono::milliseconds asked) {
    const std::lock_guard lock(mutex_);
    // Each renewal follows an examination. So a long gap between two timestamps means that the
    // machine was paused in between, and its renewal may have re-created a removed claim.
    if (!claim || (written_ && may_have_expired(*written_, claim->written))) {
        held_until_ = std::chrono::milliseconds::min();
    } else {
        written_ = std::max(written_.value_or(claim->written), claim->written);
        proven_until_ = asked + standing_proof_time;
    }
    return times_.clock() < held_until_ ? claim : std::nullopt;
}

bool StoreLock::confirm() {
    std::unique_lock lock(mutex_);
    const bool is_proven = is_standing_claim(key_) && times_.clock() < proven_until_;
    lock.unlock();
    return is_proven ? is_held() : confirm_by_request();
}

bool StoreLock::confirm_by_request() {
    const auto claim = examine();
    if (claim && may_have_expired(claim->written, claim->observed)) {
        // A gateway may date responses by another clock. A new timestamp shows the true age.
        put();
        return examine().has_value();
    }
    return claim.has_value();
}

bool StoreLock::confirm_at(StoreTime time) {
    std::unique_lock lock(mutex_);
    const bool is_recent = written_ && !may_have_expired(*written_, time);
    lock.unlock();
    return is_recent ? is_held() : confirm();
}

// Whoever has taken the lock has removed this claim, or has been unable to remove its own.
void StoreLock::review() {
    const auto asked = times_.clock();
    const auto claims = store_.list(prefix_).objects;
    const auto own = std::ranges::find(claims, key_, &StoredObject::key);
    judge(own != claims.end() ? std::optional(*own) : std::nullopt, asked);
    if (!std::ranges::all_of(claims, [&](const auto& claim) { return is_ally(claim); })) {
        confirm_by_request();
        const std::lock_guard lock(mutex_);
        is_wanted_ = true;
    }
}

bool StoreLock::is_wanted() const {
    const std::lock_guard lock(mutex_);
    return is_wanted_;
}

bool StoreLock::is_ally(const StoredObject& claim) const {
    return claim.key.starts_with(allies_);
}

void StoreLock::put() {
    const auto begun = times_.clock();
    store_.put(key_, owner_);
    const std::lock_guard lock(mutex_);
    // A late renewal does not count: another writer may have seen the claim expire.
    if (times_.clock() < held_until_) {
        held_until_ = begun + own_times_.held_for;
    }
}

bool StoreLock::renew() {
    if (is_held() && examine()) {
        put();
    }
    return is_held();
}

StoreLock::Others StoreLock::look() {
    const auto asked = times_.clock();
    auto claims = store_.list(prefix_).objects;
    if (const auto own = std::ranges::find(claims, key_, &StoredObject::key); own != claims.end()) {
        written_ = own->written;
        proven_until_ = asked + standing_proof_time;
    }
    std::erase_if(claims, [&](const StoredObject& claim) { return is_ally(claim); });
    Others others;
    if (claims.empty()) {
        return others;
    }
    const auto now = store_.now();
    std::vector<std::string> dead;
    others.undecided = true;
    for (const StoredObject& claim : claims) {
        const bool is_stale = now - claim.written >= times_of(claim.key, times_).dead_after ||
                              (abandoned_ != nullptr && abandoned_->contains(claim.key));
        const auto content = is_stale ? std::nullopt : read(claim);
        if (is_stale || (content && (*content == released_claim || has_owner_ended(*content)))) {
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
        others.has_standing = others.has_standing || is_standing_claim(claim.key);
        others.undecided = others.undecided && now - claim.written < times_.undecided_for;
    }
    if (!dead.empty()) {
        try {
            store_.remove(dead);
        } catch (const Error& error) {
            // A stale claim that remains blocks nobody, and its holder cannot confirm it.
            if (error.code() == ErrorCode::interrupted) {
                throw;
            }
        }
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
