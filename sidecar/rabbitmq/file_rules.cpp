#include "sidecar/rabbitmq/file_rules.hpp"

#include "sidecar/rabbitmq/ra_segment.hpp"

#include <algorithm>
#include <array>
#include <charconv>

namespace hot_backup {
namespace {

struct Rule {
    Area area;
    std::string_view ending;  // of the file's name
    CopyRule rule;
};

// The first line that fits counts. What none fits is `in_place`: it is small, or nobody said that
// its bytes stay.
constexpr std::array rules{
    // It names a process that an image does not have.
    Rule{Area::any, ".pid", CopyRule::left_out},

    // rabbit_msg_store appends to the file of the highest number only. Its garbage collection moves
    // messages within the others, truncates and deletes them.
    Rule{Area::message_stores, ".rdq", CopyRule::message_store},
    // Version 2 of that store is written in the same way, and continues the numbers of version 1.
    Rule{Area::message_stores, ".sqs", CopyRule::message_store},
    // RabbitMQ 3.x combines two files through this one. Until it is done, the left file ends in
    // zeros where messages belong that only the .rdt holds, and a recovery that finds both appends
    // them behind the zeros, where its own scan does not look.
    Rule{Area::message_stores, ".rdt", CopyRule::combine_in_flight},
    // The index of a version 1 queue, one segment: publishes, deliveries and acknowledgements are
    // appended. When all is acknowledged the file is deleted, and a new one may take its name.
    Rule{Area::message_stores, ".idx", CopyRule::append_only},
    // What of that index is in no segment yet, up to some megabytes; emptied when it is.
    Rule{Area::message_stores, "journal.jif", CopyRule::truncated_log},
    // The index of a version 2 queue, one segment: entries of 32 bytes at places of their own,
    // where
    // they are written and, when the message is acknowledged, erased. All it is told within 200 ms
    // is written at once, so each queue with messages has one that always changes.
    Rule{Area::message_stores, ".qi", CopyRule::in_place},
    // The store of a version 2 queue: 3.x appends; 4.x reserves places in order, and what is
    // flushed
    // is complete up to its end.
    Rule{Area::message_stores, ".qs", CopyRule::append_only},
    // Written when the node is stopped in order, for its next start. Without them it recovers from
    // the data itself, as it has to: of a running node these are stale or half written.
    Rule{Area::message_stores, "recovery.dets", CopyRule::left_out},
    Rule{Area::message_stores, "clean.dot", CopyRule::left_out},
    Rule{Area::message_stores, "file_summary.ets", CopyRule::left_out},
    Rule{Area::message_stores, "msg_store_index.ets", CopyRule::left_out},
    // Small files, written as a whole when a queue or a virtual host begins.
    Rule{Area::message_stores, ".queue_name", CopyRule::in_place},
    Rule{Area::message_stores, ".vhost", CopyRule::in_place},
    Rule{Area::message_stores, ".config", CopyRule::in_place},

    // ra_log_wal appends, rolls over to a new file, and deletes the old one later.
    Rule{Area::raft, ".wal", CopyRule::raft_log},
    // ra_log_segment appends the entries, and fills in their index at the front. Ra 3 writes what
    // it
    // keeps of several segments to one beside them, which then takes the name of the first.
    Rule{Area::raft, ".segment", CopyRule::raft_segment},
    Rule{Area::raft, ".compacting", CopyRule::raft_segment},
    // One of each queue, written as a whole; a new snapshot has a directory of its own.
    Rule{Area::raft, "config", CopyRule::in_place},
    Rule{Area::raft, "snapshot.dat", CopyRule::in_place},

    // osiris_log appends chunks, and their index records afterwards. A replica that starts cuts off
    // what the new leader does not have, and goes on with what that has.
    Rule{Area::streams, ".segment", CopyRule::truncated_log},
    Rule{Area::streams, ".index", CopyRule::truncated_log},

    // Mnesia's tables: written anew under another name, and logs of what changed since.
    Rule{Area::any, ".DCD", CopyRule::in_place},
    Rule{Area::any, ".DCL", CopyRule::in_place},
};

std::string_view file_name(std::string_view path) {
    return path.substr(path.rfind('/') + 1);
}

// Ra's numbers have 8 digits, from Ra 3 on 16, and the offsets of streams 20.
Area area_of_file(std::string_view name) {
    const std::size_t digits = std::min(name.find_first_not_of("0123456789"), name.size());
    const std::string_view ending = name.substr(digits);
    const bool segment = ending == ".segment";
    if ((digits == 8 || digits == 16) && (segment || ending == ".wal" || ending == ".compacting")) {
        return Area::raft;
    }
    return digits == 20 && (segment || ending == ".index") ? Area::streams : Area::any;
}

// Null when no line of the table fits.
const Rule* find_rule(std::string_view image_path) {
    const Area area = area_of(image_path);
    const std::string_view name = file_name(image_path);
    const auto* found = std::find_if(rules.begin(), rules.end(), [&](const Rule& rule) {
        const bool whole_name = !rule.ending.starts_with('.');
        return (rule.area == Area::any || rule.area == area) &&
               (whole_name ? name == rule.ending : name.ends_with(rule.ending));
    });
    const bool none = found == rules.end() ||
                      (found->rule == CopyRule::message_store && !message_store_number(image_path));
    return none ? nullptr : found;
}

}  // namespace

Area area_of_directory(std::string_view name) {
    if (name == "msg_stores") {
        return Area::message_stores;
    }
    // Ra keeps the write-ahead log of the quorum queues elsewhere if it is told to (wal_data_dir).
    if (name == "quorum" || name == "quorum_wal" || name == "coordination") {
        return Area::raft;
    }
    return name == "stream" ? Area::streams : Area::any;
}

Area area_of(std::string_view image_path) {
    Area area = Area::any;
    for (std::size_t end = image_path.find('/'); area == Area::any && end != std::string_view::npos;
         end = image_path.find('/')) {
        area = area_of_directory(image_path.substr(0, end));
        image_path.remove_prefix(end + 1);
    }
    return area == Area::any ? area_of_file(image_path) : area;
}

bool is_linked_by_spools(std::string_view name) {
    return name.ends_with(".wal") || name.ends_with(".segment") || name == "snapshot.dat" ||
           name == "config";
}

bool is_in_spool(std::string_view path) {
    const auto enclosed = '/' + std::string(path) + '/';
    return enclosed.contains("/hot_backup_spool/") || enclosed.contains("/hot_backup_pending/");
}

CopyRule rule_for(std::string_view image_path) {
    const Rule* rule = find_rule(image_path);
    return rule == nullptr ? CopyRule::in_place : rule->rule;
}

bool is_known_kind(std::string_view image_path) {
    return find_rule(image_path) != nullptr;
}

std::optional<std::uint64_t> message_store_number(std::string_view image_path) {
    std::string_view name = file_name(image_path);
    if (!name.ends_with(".rdq") && !name.ends_with(".sqs")) {
        return {};
    }
    name = name.substr(0, name.rfind('.'));
    std::uint64_t number = 0;
    const char* end = name.data() + name.size();
    const auto [stop, error] = std::from_chars(name.data(), end, number);
    if (error != std::errc{} || stop != end) {
        return {};
    }
    return number;
}

std::optional<std::uint64_t> raft_index_end(std::string_view header) {
    static_assert(raft_header_size == ra_segment_header);
    const auto parsed = parse_ra_segment_header(header);
    if (!parsed || !parsed->is_supported()) {
        return {};
    }
    // The slots of version 1 are shorter, but an overestimate is harmless.
    return ra_segment_header + parsed->slots * ra_slot_size(2);
}

}  // namespace hot_backup
