#include "sidecar/transfer/restore/journal.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/storage/file_system.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>
#include <utility>

namespace hot_backup {
namespace {

constexpr const char* format = "rabbitmq-hot-backup restore journal 1";

[[noreturn]] void fail(const std::string& what, const std::string& path) {
    const int error = errno;
    throw Error(ErrorCode::failed, "cannot " + what + " " + path + ": " + std::strerror(error),
                "Check the path and its permissions. --scratch sets the directory for journals.");
}

[[noreturn]] void damaged(const std::string& path) {
    throw Error(ErrorCode::damaged, path + " is not a restore journal",
                "Name another file. `rabbitmq-hot-backup journals` lists the journals.");
}

std::string read_all(int fd, const std::string& path) {
    std::string content;
    std::array<char, 65536> buffer{};
    for (;;) {
        const auto got = ::read(fd, buffer.data(), buffer.size());
        if (got < 0) {
            fail("read", path);
        }
        if (got == 0) {
            return content;
        }
        content.append(buffer.data(), static_cast<std::size_t>(got));
    }
}

OrderedJson to_json(const RestoreIdentity& identity) {
    OrderedJson json{{"format", format},
                     {"backup", identity.backup},
                     {"source", identity.source},
                     {"target", identity.target},
                     {"as", identity.as}};
    if (!identity.messages.empty()) {
        json["messages"] = identity.messages;
    }
    return json;
}

OrderedJson to_json(const std::deque<MessagePrefix>& prefixes) {
    auto json = OrderedJson::array();
    for (const auto& [position, sum] : prefixes) {
        json.push_back({position, sum.high, sum.low});
    }
    return json;
}

std::deque<MessagePrefix> prefixes_of(const OrderedJson& json) {
    std::deque<MessagePrefix> prefixes;
    for (const auto& prefix : json) {
        prefixes.push_back({prefix.at(0), {prefix.at(1), prefix.at(2)}});
    }
    return prefixes;
}

OrderedJson to_json(const QueueName& queue, const QueueJournal& entry, Destination kind) {
    return {{"vhost", queue.vhost},
            {kind == Destination::queue ? "queue" : "exchange", queue.name},
            {"transfer", entry.transfer},
            {"sent", entry.sent},
            {"confirmed", entry.confirmed},
            {"sum_high", entry.sum.high},
            {"sum_low", entry.sum.low},
            {"done", entry.done},
            {"doubtful_begin", entry.doubtful_begin},
            {"doubtful_end", entry.doubtful_end},
            {"identity", entry.identity},
            {"from_files", entry.from_files},
            {"settled", entry.settled},
            {"refused", entry.refused},
            {"unconfirmed", to_json(entry.unconfirmed)},
            {"expired", entry.expired},
            {"expired_end", entry.expired_end},
            {"start_offset", entry.stream.start_offset},
            {"marks", entry.stream.marks}};
}

OrderedJson to_json(const Period& period) {
    const auto text = [](const std::optional<Timestamp>& time) {
        return time ? to_text(*time) : "";
    };
    return {{"since", text(period.since)},
            {"until", text(period.until)},
            {"backups", period.backups},
            {"later", period.later},
            {"consumed", period.consumed},
            {"earlier", period.earlier},
            {"patterns", period.patterns},
            {"has_restores", period.has_restores},
            {"as_of", period.as_of},
            {"older", period.older},
            {"entered_only", period.entered_only},
            {"skips_retries", period.skips_retries}};
}

Period period_of(const OrderedJson& line) {
    return {parse_timestamp(line.at("since").get<std::string>()),
            parse_timestamp(line.at("until").get<std::string>()),
            line.at("backups").get<std::vector<std::string>>(),
            line.at("later").get<std::vector<std::string>>(),
            line.value("consumed", false),
            line.value("earlier", std::vector<std::string>()),
            line.value("patterns", std::set<std::string>()),
            line.value("has_restores", false),
            line.value("as_of", false),
            std::nullopt,
            line.value("older", std::vector<std::string>()),
            line.value("entered_only", false),
            line.value("skips_retries", false)};
}

QueueJournal journal_entry_of(const OrderedJson& line) {
    return {line.at("transfer"),
            line.at("sent"),
            line.at("confirmed"),
            {line.at("sum_high"), line.at("sum_low")},
            line.at("done"),
            line.at("doubtful_begin"),
            line.at("doubtful_end"),
            line.at("identity"),
            line.value("from_files", false),
            {line.value("start_offset", std::uint64_t{0}), line.value("marks", StreamMarks{})},
            line.value("settled", std::uint64_t{0}),
            line.value("refused", std::vector<std::uint64_t>()),
            prefixes_of(line.value("unconfirmed", OrderedJson::array())),
            line.value("expired", std::uint64_t{0}),
            line.value("expired_end", std::uint64_t{0})};
}

OrderedJson to_json(const QueueName& queue, const SkippedMessages& skipped) {
    auto ranges = OrderedJson::array();
    for (const auto& [first, last] : skipped.numbers) {
        ranges.push_back({first, last});
    }
    return {{"vhost", queue.vhost},
            {"queue", queue.name},
            {"skipped", ranges},
            {"selection", skipped.selection},
            {"restored_earlier", skipped.restored_earlier},
            {"has_restored", skipped.has_restored}};
}

SkippedMessages skipped_of(const OrderedJson& line) {
    SkippedMessages skipped{
        line.at("selection"), {}, line.at("restored_earlier"), line.at("has_restored")};
    for (const auto& range : line.at("skipped")) {
        skipped.numbers.push_back({range.at(0), range.at(1)});
    }
    return skipped;
}

QueueJournal new_entry() {
    QueueJournal entry;
    entry.transfer = random_uuid();
    return entry;
}

OrderedJson undo_attempt_json(const UndoAttempt& attempt) {
    const auto number = [](const std::optional<Timestamp>& time) {
        return time ? OrderedJson(time->time_since_epoch().count()) : OrderedJson();
    };
    return {{"since", number(attempt.since)},
            {"until", number(attempt.until)},
            {"deliveries", attempt.deliveries}};
}

UndoAttempt undo_attempt_of(const OrderedJson& fields) {
    const auto time = [&](const char* key) -> std::optional<Timestamp> {
        if (fields.at(key).is_null()) {
            return std::nullopt;
        }
        return Timestamp(std::chrono::microseconds(fields.at(key).get<std::int64_t>()));
    };
    return {time("since"), time("until"), fields.at("deliveries").get<std::vector<std::string>>()};
}

}  // namespace

void MessageSum::add(const MessageSum& other) noexcept {
    low += other.low;
    high += other.high + (low < other.low ? 1 : 0);
}

Journal::Journal(std::string path, const RestoreIdentity& identity)
    : path_(std::move(path)), identity_(identity), writable_(true) {
    const auto content = open(O_RDWR | O_CREAT | O_APPEND, true);
    if (!is_own_) {
        throw Error(ErrorCode::failed, path_ + " is not a file owned by this user",
                    "Resume as its owner, or start over after " + discard_command(path_) + ".");
    }
    const auto header = to_line(to_json(identity));
    const auto whole = content.rfind('\n') + 1;  // 0 when there is no complete line
    if (whole == 0) {
        begin(content, header);
        return;
    }
    parse(content);
    if (to_line(to_json(identity_)) != header) {
        throw Error(ErrorCode::usage,
                    "the journal " + path_ + " belongs to another restore: " + identity_.backup +
                        " into " + identity_.target,
                    "Name another file with --journal, or abandon that restore with " +
                        discard_command(path_) + ".");
    }
    if (whole < content.size() && ::ftruncate(file_.number(), static_cast<off_t>(whole)) != 0) {
        fail("write", path_);
    }
}

Journal Journal::inspect(std::string path) {
    return open_existing(std::move(path), false);
}

Journal Journal::claim(std::string path) {
    return open_existing(std::move(path), true);
}

Journal Journal::open_existing(std::string path, bool lock) {
    Journal journal;
    journal.path_ = std::move(path);
    // On NFS, an exclusive lock needs write access.
    journal.parse(journal.open(lock ? O_RDWR : O_RDONLY, lock));
    if (!lock) {
        journal.file_ = {};
    }
    return journal;
}

// Returns the file's content.
std::string Journal::open(int flags, bool lock) {
    file_ = Descriptor(::open(path_.c_str(), flags | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0600));
    struct stat status {};
    if (!file_ || ::fstat(file_.number(), &status) != 0) {
        fail("open", path_);
    }
    if (!S_ISREG(status.st_mode)) {
        damaged(path_);
    }
    if (lock && ::flock(file_.number(), LOCK_EX | LOCK_NB) != 0) {
        throw Error(ErrorCode::locked, "another restore or import is using the journal " + path_,
                    "Wait until it has finished.");
    }
    is_own_ = status.st_uid == ::geteuid();
    modified_ = Timestamp(std::chrono::seconds(status.st_mtime));
    return read_all(file_.number(), path_);
}

void Journal::parse(std::string_view lines) {
    try {
        for (auto end = lines.find('\n'); end != std::string_view::npos; end = lines.find('\n')) {
            parse_line(lines.substr(0, end));
            lines.remove_prefix(end + 1);
        }
    } catch (const OrderedJson::exception&) {
        damaged(path_);
    }
    if (!resumed_) {
        damaged(path_);
    }
}

void Journal::parse_line(std::string_view text) {
    const auto line = OrderedJson::parse(text);
    if (!std::exchange(resumed_, true)) {
        if (line.at("format") != format) {
            damaged(path_);
        }
        identity_ = {line.at("backup"), line.at("source"), line.at("target"), line.at("as"),
                     line.value("messages", "")};
    } else if (line.contains("selector")) {
        context_ = JournalContext{line.at("selector"), line.at("pin_task"),
                                  line.at("repositories").get<std::vector<std::string>>(),
                                  line.at("input_version"),
                                  line.value("first_messages", std::vector<std::string>())};
        context_->task = line.value("task", "");
        if (line.contains("undo")) {
            context_->undo = undo_attempt_of(line.at("undo"));
        }
    } else if (line.contains("backups")) {
        period_ = period_of(line);
    } else if (line.contains("left_out")) {
        left_out_ = line.at("left_out").get<std::string>();
    } else if (line.contains("skipped")) {
        const QueueName queue{line.at("vhost"), line.at("queue")};
        skipped_[queue] = skipped_of(line);
        entries_.erase({Destination::queue, queue});
    } else if (line.contains("missing")) {
        used_missing_ = true;
    } else {
        const bool is_queue = line.contains("queue");
        entries_[{is_queue ? Destination::queue : Destination::exchange,
                  {line.at("vhost"), line.at(is_queue ? "queue" : "exchange")}}] =
            journal_entry_of(line);
    }
}

// Only what this very restore may have begun to write is written over.
void Journal::begin(const std::string& content, const std::string& header) {
    if (!header.starts_with(content)) {
        damaged(path_);
    }
    if (::ftruncate(file_.number(), 0) != 0) {
        fail("write", path_);
    }
    append(header);
    posix_file_system().sync_parent(path_);
}

QueueJournal Journal::find(const QueueName& queue, Destination kind) const {
    const auto found = entries_.find({kind, queue});
    if (found != entries_.end() && !ignores_positions_) {
        return found->second;
    }
    return new_entry();
}

bool Journal::has_entries() const noexcept {
    const auto has_restored = [](const auto& queue) { return queue.second.has_restored; };
    return !entries_.empty() || used_missing_ || std::ranges::any_of(skipped_, has_restored);
}

std::map<QueueName, std::uint64_t> Journal::progress() const {
    std::map<QueueName, std::uint64_t> confirmed;
    for (const auto& [key, entry] : entries_) {
        if (key.first == Destination::queue) {
            confirmed[key.second] = entry.delivered();
        }
    }
    return confirmed;
}

void Journal::forget(const QueueName& queue, Destination kind) {
    if (kind == Destination::queue && !skipped(queue).numbers.empty()) {
        restart(queue, {});
    }
    write(queue, new_entry(), kind);
}

SkippedMessages Journal::skipped(const QueueName& queue) const {
    const auto found = skipped_.find(queue);
    return found != skipped_.end() ? found->second : SkippedMessages();
}

// The next batch syncs it.
void Journal::restart(const QueueName& queue, const SkippedMessages& skipped) {
    append_unsynced(to_line(to_json(queue, skipped)));
    skipped_[queue] = skipped;
    entries_.erase({Destination::queue, queue});
}

void Journal::write(const QueueName& queue, const QueueJournal& entry, Destination kind) {
    write_unsynced(queue, entry, kind);
    sync();
}

void Journal::write_unsynced(const QueueName& queue, const QueueJournal& entry, Destination kind) {
    if (!ignores_positions_) {
        append_unsynced(to_line(to_json(queue, entry, kind)));
        entries_[{kind, queue}] = entry;
    } else if (entry.sent > 0 && !used_missing_) {
        append(to_line(OrderedJson{{"missing", true}}));
        used_missing_ = true;
    }
}

void Journal::write_context(const JournalContext& context) {
    OrderedJson line{{"selector", context.selector},
                     {"pin_task", context.pin_task},
                     {"repositories", context.repositories},
                     {"input_version", context.input_version},
                     {"first_messages", context.first_messages},
                     {"task", context.task}};
    if (context.undo) {
        line["undo"] = undo_attempt_json(*context.undo);
    }
    append(to_line(line));
    context_ = context;
}

void Journal::write_period(const Period& period) {
    append(to_line(to_json(period)));
    period_ = period;
}

void Journal::write_left_out(const std::string& reason) {
    append(to_line(OrderedJson{{"left_out", reason}}));
    left_out_ = reason;
}

void Journal::append(const std::string& line) {
    append_unsynced(line);
    sync();
}

void Journal::append_unsynced(const std::string& line) {
    if (!writable_) {
        return;
    }
    const auto text = line + "\n";
    std::string_view rest = text;
    while (!rest.empty()) {
        const auto written = ::write(file_.number(), rest.data(), rest.size());
        if (written < 0 && errno != EINTR) {
            fail("write", path_);
        }
        rest.remove_prefix(written > 0 ? static_cast<std::size_t>(written) : 0);
    }
    needs_sync_ = true;
}

void Journal::sync() {
    if (std::exchange(needs_sync_, false) && ::fdatasync(file_.number()) != 0) {
        fail("sync", path_);
    }
}

void Journal::remove() {
    if (file_ && ::unlink(path_.c_str()) != 0) {
        fail("remove", path_);
    }
}

std::string discard_command(const std::string& path) {
    return "`rabbitmq-hot-backup journals --discard " + shell_word(path) + "`";
}

}  // namespace hot_backup
