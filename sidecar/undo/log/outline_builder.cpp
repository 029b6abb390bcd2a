// Outline builder: adds a node's new Raft entries to its outline. It replays nothing, and marks
// whatever it is unsure of as notable.
#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/rabbitmq/queue/wal_reader.hpp"
#include "sidecar/undo/log/discard_replay.hpp"
#include "sidecar/undo/log/raft_outline.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// Opening a file counts like reading this many bytes.
constexpr std::uint64_t outlined_file_cost = std::uint64_t{128} << 10;

std::uint64_t digest_of_limits(const fifo::Settings& settings) {
    std::string text{settings.drop_head ? '1' : '0', settings.at_least_once ? '1' : '0'};
    for (const auto& limit :
         {settings.max_length, settings.max_bytes, settings.message_ttl, settings.delivery_limit}) {
        append_long_string(text, limit ? std::to_string(*limit) : "");
    }
    for (const auto& name : {settings.dead_letter_exchange, settings.dead_letter_key}) {
        append_long_string(text, name ? *name + '.' : "");
    }
    return std::stoull(checksum(text).hex().substr(0, 16), nullptr, 16);
}

void mark_notable(MemberOutline& member, std::uint64_t index) {
    member.last_notable = std::max(member.last_notable, index);
}

void restart_return_count(MemberOutline& member, std::uint64_t index) {
    member.counted_after = std::max(member.counted_after, index);
}

void mark_unknown(MemberOutline& member, std::uint64_t index) {
    member.limits = 0;
    mark_notable(member, index);
    restart_return_count(member, index);
}

// Entries were replaced or not examined, so anything may have happened before the one at `index`.
// The mark lies beyond the last examined entry, or a comparison with an earlier outline misses it.
void outline_unknown_entries(MemberOutline& member, std::uint64_t index) {
    mark_unknown(member, std::max(index, member.last + 1));
    member.complete_after = member.last_notable;
    member.has_unexamined_end = false;
}

// The log lacks the entries up to `end`, as when a snapshot has replaced them. No backup can replay
// them, so they are not notable, but they may have changed the limits or returned messages.
void outline_hole(MemberOutline& member, std::uint64_t end) {
    member.hole_end = end;
    member.limits = 0;
    member.complete_after = std::max(member.complete_after, end);
    member.return_before_hole = member.last_return();
    restart_return_count(member, end);
}

void outline_return(MemberOutline& member, std::uint64_t index) {
    constexpr std::size_t most_returns = 20;  // RabbitMQ's default delivery limit
    if (index > member.last_return()) {
        member.returns.push_back(index);
    }
    if (member.returns.size() > most_returns) {
        restart_return_count(member, member.returns.front());
        member.returns.erase(member.returns.begin());
    }
}

void outline_configuration(MemberOutline& member, std::uint64_t index, erlang::TermView entry) {
    const auto settings = fifo::decode_settings(entry[2][1], fifo::newest_version);
    const auto limits = digest_of_limits(settings);
    if (limits == member.limits) {
        return;
    }
    const QuorumWindow window{from_raft_time(fifo::time_of_command(entry)),
                              discard_limits_of(settings)};
    member.watched_until = std::max(member.watched_until, window.watched_until());
    mark_unknown(member, index);
    member.limits = limits;
}

void outline_entry(MemberOutline& member, std::uint64_t index, std::string_view bytes) try {
    const auto entry = erlang::TermView::of_message(bytes);
    if (fifo::is_purge(entry) || fifo::is_deletion(entry)) {
        mark_notable(member, index);
    }
    switch (fifo::effect_of(entry)) {
        case fifo::Effect::configures:
            outline_configuration(member, index, entry);
            break;
        case fifo::Effect::expires:
            member.last_expiry = std::max(member.last_expiry, index);
            break;
        case fifo::Effect::may_return:
            outline_return(member, index);
            break;
        case fifo::Effect::adds_failed_message:
            restart_return_count(member, index);
            break;
        case fifo::Effect::other:
            break;
    }
} catch (const Error&) {
    mark_unknown(member, index);
}

class OutlineBuilder {
public:
    explicit OutlineBuilder(const OutlineRequest& request)
        : request_(request),
          image_(request.image),
          system_(image_, request.node),
          logs_(ra_write_ahead_logs(image_, system_.directory())) {}

    RaftOutline run(std::optional<RaftOutline> earlier) {
        is_first_ = !earlier || !continues(*earlier);
        outline_ =
            is_first_ ? RaftOutline{request_.instant, request_.timeline} : std::move(*earlier);
        const auto uids = list_members();
        auto log = std::ranges::find(logs_, outline_.position.log, &DataFile::path);
        const bool has_rolled_over = log == logs_.end();
        for (const auto& uid : uids) {
            auto& member = outline_.members[uid];
            if (is_first_) {
                member.examined_since = request_.instant;
            }
            if (has_rolled_over) {
                add_segments(uid, member);
                member.complete_after = member.last;
            }
        }
        examined_ = 0;
        outline_.is_complete = !logs_.empty();
        for (log = has_rolled_over ? logs_.begin() : log;
             outline_.is_complete && log != logs_.end(); ++log) {
            outline_.is_complete = add_log(*log);
        }
        std::erase_if(outline_.members, [&](const auto& one) { return !uids.contains(one.first); });
        return std::move(outline_);
    }

private:
    bool continues(const RaftOutline& earlier) const {
        const auto& position = earlier.position;
        if (earlier.timeline != request_.timeline) {
            return false;
        }
        const auto log = std::ranges::find(logs_, position.log, &DataFile::path);
        if (log == logs_.end()) {
            return earlier.is_complete && !logs_.empty() && position.log < logs_.front().path;
        }
        return position.end <= log->size && position.anchor == anchor_of(*log, position);
    }

    std::string anchor_of(const DataFile& log, const RaftOutline::Position& position) const {
        return wal_anchor(image_, log, position.last_record, position.end).hex();
    }

    std::set<std::string> list_members() const {
        std::set<std::string> uids;
        for (const auto& file : image_.list(system_.directory())) {
            const auto path = std::string_view(file.path).substr(system_.directory().size() + 1);
            if (const auto slash = path.find('/'); slash != std::string_view::npos) {
                uids.emplace(path.substr(0, slash));
            }
        }
        return uids;
    }

    // The rest of a deleted write-ahead log survives in the segments, as far as it was needed.
    void add_segments(const std::string& uid, MemberOutline& member) try {
        constexpr std::uint64_t most_bytes = std::uint64_t{128} << 20;
        std::vector<DataFile> segments;
        std::uint64_t bytes = 0;
        for (const auto& one :
             numbered_files(image_, system_.directory() + '/' + uid, ".segment")) {
            if (is_first_ || !request_.is_unchanged(one.file)) {
                segments.push_back(one.file);
                bytes += one.file.size;
            }
        }
        if (bytes > 0 && (examined_ + bytes > most_bytes || !request_.goes_on(examined_))) {
            skip_end(member);
            return;
        }
        examined_ += segments.size() * outlined_file_cost;
        const auto log = system_.open_segments(segments);
        for (const auto& entry : log.entries().all()) {
            const auto term = log.term_of(entry.index);
            if (entry.index > member.last || term > member.term) {
                add_entry(uid, entry.index, term, [&] { return log.read(entry.index); });
            }
        }
    } catch (const Error&) {
        skip_end(member);
    }

    void skip_end(MemberOutline& member) const {
        member.has_unexamined_end = true;
        member.examined_since = request_.instant;
    }

    // Returns whether it has reached the end.
    bool add_log(const DataFile& log) {
        auto& position = outline_.position;
        if (position.log != log.path) {
            position = {log.path, 0, wal_magic.size()};
            // Ra is about to delete the older logs.
            for (auto& [uid, member] : outline_.members) {
                member.complete_after = member.last;
            }
        }
        const auto add = [&](const std::string& uid, const WalRecord& record) {
            if (!request_.goes_on(examined_)) {
                return false;
            }
            add_entry(uid, record.index, record.term,
                      [&] { return entry_of(image_, log, record); });
            position.last_record = position.end;
            return true;
        };
        const auto stop = read_wal(image_, log, position.end, position.writers, add);
        if (stop == WalStop::unknown_format) {
            throw UnsupportedQueue(log.path + " has an unknown format");
        }
        position.anchor = anchor_of(log, position);
        return stop == WalStop::end && !is_preallocated(log);
    }

    // The node's file may then have more records than the image.
    bool is_preallocated(const DataFile& log) const {
        constexpr std::uint64_t record_header = 24;
        return image_.read(log, outline_.position.end, record_header) ==
               std::string(record_header, '\0');
    }

    std::uint64_t initial_limits(const std::string& uid) try {
        const auto file = image_.find(system_.directory() + '/' + uid + "/config");
        if (!file) {
            return 0;
        }
        examined_ += outlined_file_cost;
        const auto config = parse_ra_config(image_.read(*file, 0, longest_ra_config));
        return queue_of_ra_config(config)
                   ? digest_of_limits(
                         fifo::initial_state(erlang::TermView::of_message(config)).settings)
                   : 0;
    } catch (const Error&) {
        return 0;
    }

    template <class Read>
    void add_entry(const std::string& uid, std::uint64_t index, std::uint64_t term,
                   const Read& read) {
        if (index == 0) {
            return;  // Ra's placeholder
        }
        auto& member = outline_.members[uid];
        if (index == 1) {
            member.limits = initial_limits(uid);
        }
        // A new leader may overwrite the end of a log.
        const bool replaces_entries = index <= member.last;
        const bool skips_entries = index > member.last + 1;
        if (replaces_entries || member.has_unexamined_end) {
            outline_unknown_entries(member, index);
        } else if (skips_entries) {
            outline_hole(member, index - 1);
        }
        member.term = term;
        member.last = index;
        const auto entry = read();
        outline_entry(member, index, entry);
        examined_ += entry.size();
    }

    const OutlineRequest& request_;
    DataDirectory& image_;
    RaSystem system_;
    std::vector<DataFile> logs_;
    RaftOutline outline_;
    bool is_first_ = false;
    std::uint64_t examined_ = 0;
};

}  // namespace

RaftOutline build_raft_outline(const OutlineRequest& request, std::optional<RaftOutline> earlier) {
    return OutlineBuilder(request).run(std::move(earlier));
}

}  // namespace hot_backup
