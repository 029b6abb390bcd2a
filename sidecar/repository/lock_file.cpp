#include "sidecar/repository/lock_file.hpp"

#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/object/object_file_system.hpp"

namespace hot_backup {
namespace {

// A lock has about 200 bytes; more is not a lock.
constexpr std::size_t max_content = 4096;

std::string read_content(OpenFile& file) {
    std::string content(max_content, '\0');
    content.resize(file.read_at(0, content));
    return content;
}

// Nothing when the content is not that of a lock.
std::optional<LockHolder> parse_holder(const std::string& content) {
    try {
        const Fields fields = parse_object(content);
        const auto text_or_empty = [&](const char* key) {
            return fields.has(key) ? fields.text(key) : std::string();
        };
        LockHolder holder;
        holder.process = {fields.text("host"), static_cast<std::int64_t>(fields.number("pid")),
                          fields.number("process_start"), fields.text("boot_id"),
                          text_or_empty("machine_id")};
        holder.command = fields.text("command");
        holder.since = fields.text("since");
        holder.group = text_or_empty("group");
        holder.backup = text_or_empty("backup");
        holder.moment = fields.has("moment") && fields.boolean("moment");
        return holder;
    } catch (const BadField&) {
        return std::nullopt;
    }
}

std::string content_for(const LockHolder& self) {
    OrderedJson json{{"host", self.process.host},
                     {"pid", self.process.pid},
                     {"process_start", self.process.process_start},
                     {"boot_id", self.process.boot_id},
                     {"machine_id", self.process.machine_id},
                     {"command", self.command},
                     {"since", self.since},
                     {"lease", true}};
    if (!self.group.empty()) {
        json["group"] = self.group;
    }
    if (!self.backup.empty()) {
        json["backup"] = self.backup;
    }
    if (self.moment) {
        json["moment"] = true;
    }
    return to_line(json) + '\n';
}

// An ID that could not be read says nothing.
bool is_same_id(const std::string& one, const std::string& other) {
    return !one.empty() && one == other;
}

// Whether the holder cannot be at work any more, given that nobody has the file's flock.
bool is_gone(const ProcessIdentity& holder, const ProcessIdentity& self) {
    if (is_same_id(holder.boot_id, self.boot_id)) {
        // On another host it is a container of this machine, or this machine before it was renamed:
        // its pid says nothing here, but its flock would be seen. This process itself could not
        // remove its lock.
        return holder.host != self.host || holder == self ||
               process_start_of(holder.pid) != holder.process_start;
    }
    // This machine before it booted. Its host name alone does not say so: machines and containers
    // that share a network file system may share that, too.
    return holder.host == self.host && is_same_id(holder.machine_id, self.machine_id) &&
           !holder.boot_id.empty() && !self.boot_id.empty();
}

Error nameless_error(const Path& repository, const Path& file) {
    return {ErrorCode::locked,
            "repository " + repository.string() +
                " is locked, and the lock does not identify its owner",
            "If no other process writes to it, remove " + file.string() + '.'};
}

// `flocked`: another process has the flock. It is suspended, or a file server keeps the flock of a
// machine that crashed.
bool has_lock_expired(const Path& path, bool flocked) {
    if (is_in_store(path)) {
        return false;
    }
    const auto is_old = [&] { return time_since_written(path) >= lease_duration; };
    if (flocked && is_old()) {
        // The flock may also belong to a writer that is replacing the file right now.
        std::this_thread::sleep_for(std::chrono::milliseconds(250));
    }
    return is_old();
}

enum class LockState {
    held,
    expired,   // its holder may still be running
    unowned,   // new, or its holder has ended
    replaced,  // its holder has finished and removed the file
};

struct LockInspection {
    LockState state;
    std::optional<LockHolder> holder = {};
};

// Takes the file's flock if it is free. Error locked: the content is not that of a lock.
LockInspection inspect_lock(FileSystem& file_system, OpenFile& file, const Path& path,
                            const Path& repository, const ProcessIdentity& self) {
    const bool flocked = !file.try_lock();
    if (!flocked && !file_system.is_called(path, file)) {
        return {LockState::replaced};
    }
    const std::string content = read_content(file);
    // Without a line feed the content is incomplete: its writer died, or its disk was full.
    if (!flocked && !content.ends_with('\n')) {
        return {LockState::unowned};
    }
    const auto holder = parse_holder(content);
    if (!flocked && holder && is_gone(holder->process, self)) {
        return {LockState::unowned};
    }
    // A holder whose disk is full can neither write nor renew its lock.
    const bool is_held_by_flock_alone = flocked && !holder;
    if (!is_held_by_flock_alone && has_lock_expired(path, flocked)) {
        return {LockState::expired, holder};
    }
    if (!flocked && !holder) {
        throw nameless_error(repository, path);
    }
    return {LockState::held, holder};
}

// Empties a file that cannot be removed: it then names no holder, and its holder notices the loss.
void revoke_lock(FileSystem& file_system, OpenFile& file, const Path& path) {
    try {
        file_system.remove(path);
    } catch (const SystemError&) {
        file.clear();
    }
}

}  // namespace

Error locked_error(const Path& repository, const Path& file,
                   const std::optional<LockHolder>& holder, const ProcessIdentity& self) {
    if (!holder || holder->process.host.empty()) {
        return {ErrorCode::locked,
                "repository " + repository.string() + " is locked by another process",
                "Wait until it finishes, then try again."};
    }
    const ProcessIdentity& process = holder->process;
    std::string hint = "Wait until it finishes, then try again.";
    if (is_in_store(repository) || !is_same_id(process.boot_id, self.boot_id)) {
        hint += " If it was interrupted, its lock expires after ten minutes.";
    }
    if (!is_in_store(repository) && process.host != self.host) {
        hint += " If host " + process.host + " is known to be down, remove " + file.string() + '.';
    } else if (!is_in_store(repository) && !is_same_id(process.boot_id, self.boot_id)) {
        hint += " If the machine or container " + process.host +
                " that created the lock is known to be down, remove " + file.string() + '.';
    }
    return {ErrorCode::locked,
            "repository " + repository.string() + " is locked by process " +
                std::to_string(process.pid) + " on host " + process.host + " (" + holder->command +
                ", since " + holder->since + ')',
            hint};
}

LockFile::LockFile(FileSystem& file_system, const Path& path, const Path& repository,
                   const LockHolder& self, std::chrono::milliseconds renewal_interval)
    : file_system_(file_system),
      path_(path),
      repository_(repository),
      renewal_interval_(renewal_interval) {
    // A lease is found by its file.
    if (auto* objects = object_storage_of(file_system_);
        objects != nullptr && (self.group.empty() || self.moment || self.share)) {
        auto claim =
            objects->open_claim(path_, content_for(self), self.share ? self.share->token : "");
        claim_ = claim.get();
        file_ = std::move(claim);
    }
    if (claim_ != nullptr && file_->try_lock()) {
        return;
    }
    // A file that is no longer called so when its flock is ours was removed by a holder that had
    // finished: each further try means that one more has.
    for (int tries = 0; claim_ == nullptr && tries < 100; ++tries) {
        if (try_to_take(self)) {
            return;
        }
    }
    const auto holder = parse_holder(read_content(*file_));
    throw HeldByOther(locked_error(repository_, path_, holder, self.process), holder);
}

LockFile::~LockFile() {
    renewal_ = {};
    try {
        // Removed before the flock goes: who waits for it then finds that the file is no longer the
        // lock.
        if (claim_ == nullptr && is_own_file()) {
            revoke_lock(file_system_, *file_, path_);
        }
    } catch (const Error&) {
    }
}

bool LockFile::try_to_take(const LockHolder& self) {
    file_ = file_system_.open(path_, OpenMode::write);
    const auto [state, holder] =
        inspect_lock(file_system_, *file_, path_, repository_, self.process);
    if (state == LockState::held) {
        throw HeldByOther(locked_error(repository_, path_, holder, self.process), holder);
    }
    if (state == LockState::expired) {
        // Not overwritten: its holder may still have the flock.
        revoke_lock(file_system_, *file_, path_);
    } else if (state == LockState::unowned) {
        take(self);
    }
    return state == LockState::unowned;
}

void LockFile::take(const LockHolder& self) {
    try {
        file_system_.inherit_owner(path_);
        write(self);
    } catch (const SystemError& error) {
        // A full disk must not keep `delete` from making room. The flock alone locks on this host.
        if (!error.no_space()) {
            file_system_.remove(path_);
            throw;
        }
        file_->clear();
    }
    if (!is_in_store(path_)) {
        renewal_ = repeat_in_background(renewal_interval_, [this] {
            const std::lock_guard lock(mutex_);
            renew();
            return true;
        });
    }
}

void LockFile::write(const LockHolder& self) {
    const std::lock_guard lock(mutex_);
    const std::string content = content_for(self);
    file_->clear();
    content_.clear();
    file_->append(content);
    file_->sync();
    content_ = content;
}

// Every lock begins with the same byte, so this never changes a file that was taken over.
void LockFile::renew() {
    const auto begun = time_since_boot();
    try {
        file_->write_at(0, content_.substr(0, 1));
        file_->sync();
        renewed_ = begun;
    } catch (const SystemError& error) {
        // A copy-on-write file system that is full must not keep `delete` from freeing space.
        if (!error.no_space()) {
            throw;
        }
    }
}

bool LockFile::is_own_file() {
    if (!file_system_.is_called(path_, *file_)) {
        return false;
    }
    // Where the flock is not shared, another machine may have written into the same file.
    return is_in_store(path_) || content_.empty() || read_content(*file_) == content_;
}

bool LockFile::is_held() {
    const std::lock_guard lock(mutex_);
    if (!is_in_store(path_) && time_since_boot() - renewed_ > 2 * renewal_interval_ &&
        is_own_file()) {
        renew();
    }
    return is_own_file();
}

std::optional<LockHolder> find_holder(FileSystem& file_system, const Path& path,
                                      const Path& repository, const ProcessIdentity& self) {
    try {
        const auto file = file_system.open(path, OpenMode::lock);
        const auto [state, holder] = inspect_lock(file_system, *file, path, repository, self);
        if (state == LockState::held) {
            return holder.value_or(LockHolder{});
        }
        if (state != LockState::replaced) {
            revoke_lock(file_system, *file, path);
        }
        return std::nullopt;
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        return std::nullopt;  // its holder has just finished
    }
}

std::optional<LockHolder> read_holder(FileSystem& file_system, const Path& path) {
    try {
        const auto file = file_system.open(path);
        return parse_holder(read_content(*file));
    } catch (const Error&) {
        return std::nullopt;
    }
}

}  // namespace hot_backup
