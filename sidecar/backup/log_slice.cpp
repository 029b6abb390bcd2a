#include "sidecar/backup/log_slice.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/contents/node/live_directory.hpp"
#include "sidecar/message_log/tap_slicer.hpp"
#include "sidecar/message_log/wal_slicer.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/storage/node_file.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// Empty if there is no such file.
std::string read_spool_file(const std::string& path) {
    const auto file = open_regular_file(path);
    return file ? read_string(file, path, 0, status_of(file, path).size) : std::string();
}

// A member with an unreadable config stays unknown, so its entries are stored under its UID.
void add_sealed_member(SealedSpool& spool, const MapFields& item) {
    const auto text = read_spool_file(item.text("config"));
    SealedSpool::Member member{.queue = {}, .exists = item.find("exists") != nullptr};
    try {
        member.config = parse_ra_config(text);
        member.queue = queue_of_ra_config(member.config);
        if (member.queue && !is_logged_by(spool.pattern, *member.queue)) {
            member.queue.reset();
        }
    } catch (const Error&) {
        return;
    }
    if (const auto index = item.optional_count("index")) {
        member.committed = *index;
        member.nodes = item.texts("members");
    }
    spool.members[item.text("uid")] = std::move(member);
}

SealedSpool seal_spool(Broker& broker, SliceSummary& summary) {
    std::vector<erlang::Map> items;
    broker.stream_maps("message_log_seal", {},
                       [&](const erlang::Map& map) { items.push_back(map); });
    SealedSpool spool;
    spool.sealed = now();
    items.resize(std::max<std::size_t>(items.size(), 1));
    const MapFields head("message_log_seal", items.front());
    summary.pattern = spool.pattern = head.text("pattern");
    summary.keep = std::chrono::seconds(head.integer("keep"));
    spool.cursor = parse_cursor(read_spool_file(head.text("directory") + "/cursor"))
                       .value_or(SpoolCursor{head.time("started")});
    summary.from = spool.cursor.instant;
    for (const auto& map : items) {
        const MapFields item("message_log_seal", map);
        if (item.find("wal")) {
            spool.wals.push_back({item.text("wal"), item.text("name")});
        } else if (item.find("tap")) {
            spool.taps[item.count("number")] = item.text("tap");
        } else if (item.find("uid")) {
            add_sealed_member(spool, item);
        }
    }
    return spool;
}

// The directory of the quorum queues may have any name.
DataFile newest_quorum_wal(const std::vector<FileEntry>& image) {
    DataFile newest;
    for (const auto& file : image) {
        if (file.path.ends_with(".wal") &&
            ('/' + file.path).find("/coordination") == std::string::npos) {
            const auto name = file.path.substr(file.path.rfind('/') + 1);
            newest = name > newest.path ? DataFile{name, file.size} : newest;
        }
    }
    if (newest.path.empty()) {
        throw Error(ErrorCode::failed, "the node has no write-ahead log for quorum queues");
    }
    return newest;
}

void summarize_slice(const SliceBuilder& slice, const std::string& node, SliceSummary& summary,
                     std::vector<std::string>& warnings) {
    summary.queues =
        static_cast<std::uint64_t>(std::ranges::count(slice.table.logs, true, &SlicedLog::is_open));
    summary.has_restores = !slice.table.restorers.empty();
    for (auto gap : slice.faults) {
        gap.node = node;
        gap.vhost = replace_invalid_utf8(gap.vhost);
        gap.queue = replace_invalid_utf8(gap.queue);
        std::erase(gap.other_members, node);
        summary.add_gap(std::move(gap));
    }
    if (const auto gap = std::ranges::find_if(
            summary.gaps, [](const auto& one) { return one.other_members.empty(); });
        gap != summary.gaps.end()) {
        warnings.push_back("the message log has a gap from " + to_text(gap->from) + " to " +
                           to_text(gap->to) + ": " + gap->cause +
                           ". See `rabbitmq-hot-backup show`");
    }
    if (std::ranges::any_of(slice.table.logs, [](const SlicedLog& log) {
            return log.queue.vhost == unknown_vhost && log.last_message != Timestamp();
        })) {
        warnings.push_back(
            "a quorum queue was deleted before the message log could record its name. `search` "
            "finds its messages in vhost " +
            std::string(unknown_vhost));
    }
}

}  // namespace

void LogSlice::write(BackupWriter& writer, const std::vector<FileEntry>& image, Summary& summary,
                     const std::function<void(std::uint64_t)>& on_read) {
    constexpr std::uint64_t poll_bytes = std::uint64_t{256} << 10;
    SliceSummary described;
    std::map<std::size_t, std::vector<Extent>> extents;
    bool is_reading = true;  // other errors end the backup
    SliceBuilder slice([&](std::size_t log, std::string_view bytes) {
        is_reading = false;
        extents[log].push_back(writer.store(bytes));
        is_reading = true;
    });
    try {
        auto spool = seal_spool(broker_, described);
        spool.instant = summary.instant;
        spool.wal_at_instant = newest_quorum_wal(image);
        spool.on_read = [&, unreported = std::uint64_t{0}](std::uint64_t bytes) mutable {
            unreported += bytes;
            if (unreported >= poll_bytes) {
                is_reading = false;
                on_read(std::exchange(unreported, 0));
                is_reading = true;
            }
        };
        LiveDirectory files(LiveDirectory::Roots{{"data", ""}});
        SpoolRelease stored{{}, {}, {spool.instant, spool.pattern}};
        slice_taps(files, spool, slice, stored);
        slice_wals(files, spool, slice, stored);
        release_ = std::move(stored);
    } catch (const Error& error) {
        if (!is_reading || error.code() == ErrorCode::interrupted) {
            throw;
        }
        warnings_.push_back(std::string("this backup does not include the message log: ") +
                            error.what());
        return;
    }
    slice.flush();
    for (auto& [log, stored] : extents) {
        FileEntry entry{
            slice_log_path(log), std::string(message_log_kind), 0, {}, std::move(stored), {}};
        for (const auto& extent : entry.extents) {
            entry.size += extent.size;
        }
        described.bytes += entry.size;
        writer.add_entry(std::move(entry));
    }
    auto table = writer.add_file(std::string(slice_table_path), std::string(message_log_kind));
    table.append(encode_slice_table(slice.table));
    table.close();
    summarize_slice(slice, summary.node, described, warnings_);
    summary.message_log = std::move(described);
}

void LogSlice::release() try {
    if (release_) {
        broker_.call("message_log_release",
                     make_map({{"files", binaries(release_->files)},
                               {"deleted_members", binaries(release_->deleted_members)},
                               {"cursor", erlang::binary(encode_cursor(release_->cursor))}}),
                     std::chrono::seconds(30));
    }
} catch (const Error& error) {
    warnings_.push_back(
        std::string(
            "cannot release the spool of the message log, so the next backup stores it again: ") +
        error.what());
}

}  // namespace hot_backup
