#include "sidecar/transfer/restore/journal.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/storage/file_system.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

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
                "Name another file with --journal.");
}

[[noreturn]] void damaged(const std::string& path) {
    throw Error(ErrorCode::damaged, path + " is not a restore journal",
                "Name another file with --journal.");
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
            {"later", period.later}};
}

Period period_of(const OrderedJson& line) {
    return {parse_timestamp(line.at("since").get<std::string>()),
            parse_timestamp(line.at("until").get<std::string>()),
            line.at("backups").get<std::vector<std::string>>(),
            line.at("later").get<std::vector<std::string>>()};
}

QueueJournal new_entry() {
    QueueJournal entry;
    entry.transfer = random_uuid();
    return entry;
}

}  // namespace

void MessageSum::add(const MessageSum& other) noexcept {
    low += other.low;
    high += other.high + (low < other.low ? 1 : 0);
}

Journal::Journal(std::string path, const RestoreIdentity& identity) : path_(std::move(path)) {
    fd_ = ::open(path_.c_str(), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd_ < 0) {
        fail("open", path_);
    }
    try {
        if (::flock(fd_, LOCK_EX | LOCK_NB) != 0) {
            throw Error(ErrorCode::locked, "another restore is using the journal " + path_,
                        "Wait until it has finished.");
        }
        struct stat status {};
        if (::fstat(fd_, &status) != 0) {
            fail("read", path_);
        }
        if (!S_ISREG(status.st_mode) || status.st_uid != ::geteuid()) {
            throw Error(ErrorCode::failed, path_ + " is not a file owned by this user",
                        "Name another file with --journal.");
        }
        read(identity);
    } catch (...) {
        ::close(fd_);
        throw;
    }
}

Journal::~Journal() {
    if (fd_ >= 0) {
        ::close(fd_);
    }
}

void Journal::read(const RestoreIdentity& identity) {
    const auto content = read_all(fd_, path_);
    const auto whole = content.rfind('\n') + 1;  // 0 when there is no whole line
    if (whole == 0) {
        begin(content, to_line(to_json(identity)));
        return;
    }
    resumed_ = true;
    try {
        std::string_view rest(content.data(), whole);
        for (bool first = true; !rest.empty(); first = false) {
            const auto end = rest.find('\n');
            const auto line = OrderedJson::parse(rest.substr(0, end));
            rest.remove_prefix(end + 1);
            if (first) {
                if (line.at("format") != format) {
                    damaged(path_);
                }
                if (line != to_json(identity)) {
                    throw Error(ErrorCode::usage,
                                "the journal " + path_ + " belongs to another restore: " +
                                    line.at("backup").get<std::string>() + " into " +
                                    line.at("target").get<std::string>(),
                                "Name another file with --journal, or remove this one if you do "
                                "not want to resume that restore.");
                }
                continue;
            }
            if (line.contains("backups")) {
                period_ = period_of(line);
                continue;
            }
            if (line.contains("left_out")) {
                left_out_ = line.at("left_out").get<std::string>();
                continue;
            }
            const bool is_queue = line.contains("queue");
            entries_[{is_queue ? Destination::queue : Destination::exchange,
                      {line.at("vhost"), line.at(is_queue ? "queue" : "exchange")}}] = {
                line.at("transfer"),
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
                prefixes_of(line.value("unconfirmed", OrderedJson::array()))};
        }
    } catch (const OrderedJson::exception&) {
        damaged(path_);
    }
    // What was being written when the restore was cut off.
    if (whole < content.size() && ::ftruncate(fd_, static_cast<off_t>(whole)) != 0) {
        fail("write", path_);
    }
}

// Only what this very restore may have begun to write is written over.
void Journal::begin(const std::string& content, const std::string& header) {
    if (!header.starts_with(content)) {
        damaged(path_);
    }
    if (::ftruncate(fd_, 0) != 0) {
        fail("write", path_);
    }
    append(header);
    posix_file_system().sync_parent(path_);
}

QueueJournal Journal::find(const QueueName& queue, Destination kind) const {
    const auto found = entries_.find({kind, queue});
    if (found != entries_.end()) {
        return found->second;
    }
    return new_entry();
}

void Journal::forget(const QueueName& queue, Destination kind) {
    write(queue, new_entry(), kind);
}

void Journal::write(const QueueName& queue, const QueueJournal& entry, Destination kind) {
    append(to_line(to_json(queue, entry, kind)));
    entries_[{kind, queue}] = entry;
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
    if (path_.empty()) {
        return;
    }
    const auto text = line + "\n";
    std::string_view rest = text;
    while (!rest.empty()) {
        const auto written = ::write(fd_, rest.data(), rest.size());
        if (written < 0 && errno != EINTR) {
            fail("write", path_);
        }
        rest.remove_prefix(written > 0 ? static_cast<std::size_t>(written) : 0);
    }
    if (::fdatasync(fd_) != 0) {
        fail("sync", path_);
    }
}

void Journal::remove() {
    if (!path_.empty() && ::unlink(path_.c_str()) != 0) {
        fail("remove", path_);
    }
}

}  // namespace hot_backup
