#include "sidecar/repository/pins.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/storage/lease.hpp"

#include <algorithm>
#include <charconv>
#include <ranges>

namespace hot_backup {
namespace {

constexpr std::string_view pin_format = "rabbitmq-hot-backup pin";

// What a listing reveals of a pin, whose name is pin_FIRST_LAST_SECONDS_TOKEN.
struct PinFile {
    Path path;
    std::string first;
    std::string last;
    std::chrono::seconds lifetime;
    std::string token;
    Timestamp written;
};

std::optional<Timestamp> storage_timestamp(FileSystem& file_system, const Path& path) {
    const auto status = file_system.status(path);
    if (!status) {
        return std::nullopt;
    }
    return Timestamp(std::chrono::floor<std::chrono::microseconds>(status->changed));
}

// Includes the temporary files of pins.
std::vector<PinFile> pin_files(const Repository& repository,
                               const std::vector<std::string>& names) {
    std::vector<PinFile> files;
    for (const std::string& name : names) {
        if (!name.starts_with(pin_prefix)) {
            continue;
        }
        std::vector<std::string> words;
        for (const auto word : std::views::split(name, '_')) {
            words.emplace_back(word.begin(), word.end());
        }
        if (words.size() != 5 || !is_backup_id(words[1]) || !is_backup_id(words[2])) {
            continue;
        }
        unsigned seconds = 0;
        std::from_chars(words[3].data(), words[3].data() + words[3].size(), seconds);
        const Path path = repository.annotations() / name;
        if (const auto written = storage_timestamp(repository.file_system(), path)) {
            files.push_back({path, words[1], words[2],
                             std::min(std::chrono::seconds(seconds), persistent_pin_lifetime),
                             words[4], *written});
        }
    }
    return files;
}

// Every deletion has just written the lock, so its timestamp is a free reading of the storage's
// clock. It can only be behind, which keeps a pin slightly longer.
Timestamp storage_time(const Repository& repository) {
    FileSystem& file_system = repository.file_system();
    auto time = storage_timestamp(file_system, repository.directory() / "lock");
    if (is_in_store(repository.directory())) {
        const Path claims = repository.directory() / "lock.claims";
        for (const std::string& name : file_system.list(claims)) {
            time = std::max(time, storage_timestamp(file_system, claims / name));
        }
    }
    return time.value_or(now());
}

// Nothing if it was released since the listing.
std::optional<LivePin> read_pin(const Repository& repository, const PinFile& file) {
    LivePin pin{file.first, file.last, file.written + file.lifetime,
                file.lifetime == persistent_pin_lifetime};
    try {
        ChecksummedTextReader text(repository.file_system(), file.path);
        const Fields header = parse_object(read_format_line(text, pin_format, 1));
        pin.of_restore = header.text("command") == restore_pin_command;
        pin.holder = header.text("command") + " (pid " + std::to_string(header.number("pid")) +
                     " on host " + header.text("host") + ")";
        std::vector<std::string> ids;
        while (const auto line = text.next_line()) {
            ids.push_back(parse_object(*line).text("backup"));
        }
        std::ranges::sort(ids);
        pin.backup_ids = std::move(ids);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::not_found) {
            return std::nullopt;
        }
    } catch (const BadField&) {
        // The range in its name applies.
    }
    return pin;
}

void remove_pin(const Repository& repository, const Path& path) noexcept {
    try {
        repository.file_system().remove(path);
    } catch (const std::exception&) {
        // It has no effect once it has expired.
    }
}

}  // namespace

void rewrite_pin(const Repository& repository, const std::string& name, std::string_view content) {
    // On some file systems, a directory listing misses a file that is replaced meanwhile.
    std::optional<AnnotationsLock> lock;
    if (!is_in_store(repository.directory())) {
        lock.emplace(repository);
    }
    write_mark_file(repository, name, content);
}

BackupPin::BackupPin(Repository repository, std::vector<std::string> backup_ids,
                     std::string_view command)
    : repository_(std::move(repository)), backup_ids_(std::move(backup_ids)) {
    std::ranges::sort(backup_ids_);
    const auto self = this_process();
    std::string text = to_line(OrderedJson{{"format", pin_format},
                                           {"version", 1},
                                           {"command", command},
                                           {"host", self.host},
                                           {"pid", self.pid}}) +
                       '\n';
    for (const std::string& id : backup_ids_) {
        text += to_line(OrderedJson{{"backup", id}}) + '\n';
    }
    content_ = seal(std::move(text));
    if (acquire(lease_duration, random_uuid())) {
        start_renewal();
    }
}

BackupPin::~BackupPin() {
    if (task_token_.empty()) {
        complete();
    }
}

// Returns whether the file was written.
bool BackupPin::acquire(std::chrono::seconds lifetime, const std::string& token) {
    const std::string name = std::string(pin_prefix) + backup_ids_.front() + '_' +
                             backup_ids_.back() + '_' + std::to_string(lifetime.count()) + '_' +
                             token;
    try {
        write_mark_file(repository_, name, content_);
        name_ = name;
        const AnnotationsLock barrier(repository_);
        failure_.reset();
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            throw;
        }
        failure_ = "cannot pin backups in " + repository_.directory().string() +
                   ", so retention may delete them while they are read: " + error.what();
    }
    return name_ == name;
}

void BackupPin::start_renewal() {
    renewal_ = repeat_in_background(lease_renewal_interval, [this, name = name_] {
        rewrite_pin(repository_, name, content_);
        return true;
    });
}

void BackupPin::persist(std::string_view task) {
    const std::string previous = name_;
    const std::string token = checksum(task).hex();
    if (previous.empty() || !task_token_.empty() || !acquire(persistent_pin_lifetime, token)) {
        return;
    }
    task_token_ = token;
    start_renewal();
    remove_pin(repository_, repository_.annotations() / previous);
}

void BackupPin::complete() noexcept {
    renewal_ = {};
    if (name_.empty()) {
        return;
    }
    remove_pin(repository_, repository_.annotations() / std::exchange(name_, {}));
    if (task_token_.empty()) {
        return;
    }
    try {
        for (const PinFile& file : pin_files(repository_, AnnotationIndex(repository_).names())) {
            if (file.token == task_token_) {
                remove_pin(repository_, file.path);
            }
        }
    } catch (const std::exception&) {
        // They expire.
    }
}

void release_task_pins(FileSystem& file_system, const Path& repository, std::string_view task) {
    const Path marks = repository / "marks";
    const std::string ending = '_' + checksum(task).hex();
    for (const std::string& name : file_system.list(marks)) {
        if (name.starts_with(pin_prefix) && name.ends_with(ending)) {
            file_system.remove(marks / name);
        }
    }
}

bool LivePin::holds(std::string_view backup_id) const {
    return backup_ids.empty() ? first <= backup_id && backup_id <= last
                              : std::ranges::binary_search(backup_ids, backup_id);
}

std::string LivePin::describe() const {
    return "pinned by " + holder + " until " +
           iso_time(std::chrono::ceil<std::chrono::seconds>(expires));
}

std::vector<LivePin> live_pins(const Repository& repository, std::optional<Timestamp> time) {
    std::vector<LivePin> pins;
    for (const PinFile& file : pin_files(repository, AnnotationIndex(repository).names())) {
        if (!time) {
            time = storage_time(repository);
        }
        if (*time < file.written + file.lifetime && !file.token.ends_with(temporary_suffix)) {
            if (auto pin = read_pin(repository, file)) {
                pins.push_back(std::move(*pin));
            }
        }
    }
    std::ranges::sort(pins, std::greater(), &LivePin::expires);
    return pins;
}

const LivePin* find_pin(const std::vector<LivePin>& pins, std::string_view backup_id) {
    const auto found =
        std::ranges::find_if(pins, [&](const LivePin& pin) { return pin.holds(backup_id); });
    return found == pins.end() ? nullptr : &*found;
}

void collect_expired_pins(const Repository& repository, const std::vector<std::string>& names) {
    const auto files = pin_files(repository, names);
    if (files.empty()) {
        return;
    }
    const Timestamp time = storage_time(repository);
    for (const PinFile& file : files) {
        if (time >= file.written + file.lifetime) {
            remove_pin(repository, file.path);
        } else if (file.written > time + std::chrono::hours(1)) {
            // The storage's clock was set back. A new timestamp restarts the lifetime.
            try {
                rewrite_pin(repository, file.path.filename(),
                            read_whole(repository.file_system(), file.path));
            } catch (const Error&) {
                // The next garbage collection retries.
            }
        }
    }
}

}  // namespace hot_backup
