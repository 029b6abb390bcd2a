#include "sidecar/backup/sealed_spool.hpp"

#include "sidecar/broker/fields.hpp"
#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/repository/format/log_pattern.hpp"
#include "sidecar/storage/node_file.hpp"

#include <filesystem>

namespace hot_backup {
namespace {

// Empty if there is no such file.
std::string read_spool_file(const std::string& path) {
    const auto file = open_regular_file(path);
    return file ? read_string(file, path, 0, status_of(file, path).size) : std::string();
}

// A member with an unreadable config stays unknown, so its entries are stored under its UID.
void add_sealed_member(SealedSpool& spool, const std::string& uid, const std::string& config,
                       SealedSpool::Member member) {
    try {
        member.config = parse_ra_config(config);
        member.queue = queue_of_ra_config(member.config);
        if (member.queue && !is_logged_by(spool.pattern, *member.queue)) {
            member.queue.reset();
        }
    } catch (const Error&) {
        return;
    }
    spool.members[uid] = std::move(member);
}

std::string read_stopped_file(DataDirectory& files, std::string_view path) {
    const auto file = files.find(path);
    return file ? std::string(files.read(*file, 0, file->size)) : std::string();
}

bool has_quorum_member(const std::filesystem::path& data_dir, const std::string& uid) {
    std::error_code error;
    for (std::filesystem::directory_iterator node(data_dir / "quorum", error), end;
         !error && node != end; node.increment(error)) {
        if (std::filesystem::exists(node->path() / uid, error)) {
            return true;
        }
    }
    return false;
}

// Version 1.1.0 recorded the pattern only in the cursor.
void read_spool_settings(DataDirectory& files, SealedSpool& spool, SliceSummary& summary) {
    const auto cursor = parse_cursor(read_stopped_file(files, "cursor"));
    if (const auto settings = read_stopped_file(files, "settings"); !settings.empty()) {
        FieldReader reader(settings);
        spool.cursor = cursor.value_or(SpoolCursor{read_log_time(reader)});
        summary.keep = std::chrono::seconds(reader.number(8));
        spool.pattern = reader.rest();
    } else if (cursor) {
        spool.cursor = *cursor;
        spool.pattern = cursor->pattern;
    } else {
        throw Error(
            ErrorCode::failed,
            "the spool does not record which queues were logged. Start the node, and back it up");
    }
    summary.pattern = spool.pattern;
    summary.from = spool.cursor.instant;
}

}  // namespace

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
            SealedSpool::Member member{.queue = {}, .exists = item.find("exists") != nullptr};
            if (const auto index = item.optional_count("index")) {
                member.committed = *index;
                member.nodes = item.texts("members");
            }
            add_sealed_member(spool, item.text("uid"), read_spool_file(item.text("config")),
                              std::move(member));
        }
    }
    return spool;
}

std::optional<std::string> find_spool(const std::string& data_dir) {
    for (const auto& path : data_file_paths("hot_backup_spool")) {
        const auto directory = std::filesystem::path(data_dir) / path;
        // The directory may hold only the spool of the undo log.
        if (std::error_code error; std::filesystem::exists(directory / "origin", error)) {
            return directory.string();
        }
    }
    return std::nullopt;
}

SealedSpool list_stopped_spool(DataDirectory& files, const std::string& data_dir,
                               SliceSummary& summary) {
    SealedSpool spool;
    read_spool_settings(files, spool, summary);
    std::map<std::uint64_t, SealedSpool::Wal> wals;
    for (const auto& file : files.list("")) {
        const auto& path = file.path;
        const auto number = std::strtoull(path.c_str(), nullptr, 10);
        if (path.starts_with("undo/")) {
            continue;
        }
        if (path.ends_with(".tap")) {
            spool.taps[number] = path;
        } else if (path.ends_with(".wal")) {
            wals[number] = {path, path.substr(path.rfind('-') + 1)};
        } else if (path.ends_with(".config")) {
            const std::string uid = std::filesystem::path(path).stem();
            add_sealed_member(spool, uid, read_stopped_file(files, path),
                              {.queue = {}, .exists = has_quorum_member(data_dir, uid)});
        }
    }
    for (const auto& [number, wal] : wals) {
        spool.wals.push_back(wal);
        spool.wal_at_instant = {wal.name, UINT64_MAX};
    }
    spool.is_of_stopped_node = true;
    return spool;
}

}  // namespace hot_backup
