#include "sidecar/undo/log/undo_table.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

namespace hot_backup {
namespace {

constexpr std::string_view undo_table_magic = "RHUL\1";

enum class StoredRemovalKind : std::uint8_t { purge, deletion, expiry, discard };

StoredRemovalKind stored_kind_of(const LoggedRemoval& removal) {
    if (removal.is_deletion) {
        return removal.is_expiry ? StoredRemovalKind::expiry : StoredRemovalKind::deletion;
    }
    return removal.discard ? StoredRemovalKind::discard : StoredRemovalKind::purge;
}

}  // namespace

std::string LoggedRemoval::id() const {
    return log + '-' + std::to_string(position) + (discard ? '-' + name_of(discard->cause) : "");
}

std::string undo_removal_path(std::size_t number) {
    return std::string(message_log_kind) + "/undo-" + std::to_string(number);
}

std::string encode_undo_table(const UndoTable& table) {
    std::string out(undo_table_magic);
    append_log_time(out, table.from);
    append_long_string(out, table.exclude);
    append_big_endian(out, table.removals.size(), 4);
    for (const auto& removal : table.removals) {
        append_logged_removal(out, removal);
    }
    append_undo_gaps(out, table.gaps);
    return out;
}

UndoTable parse_undo_table(std::string_view bytes) try {
    FieldReader reader(bytes);
    if (reader.take(undo_table_magic.size()) != undo_table_magic) {
        throw Error(ErrorCode::failed, "invalid table");
    }
    UndoTable table{read_log_time(reader), std::string(reader.long_string())};
    for (auto left = reader.number(4); left > 0; --left) {
        table.removals.push_back(read_logged_removal(reader));
    }
    table.gaps = read_undo_gaps(reader);
    return table;
} catch (const Error&) {
    throw Error(ErrorCode::failed, std::string(undo_table_path) + " has an unknown format",
                "Use the version of this program that created the backup.");
}

void append_logged_removal(std::string& out, const LoggedRemoval& removal) {
    append_queue_name(out, removal.queue);
    out += static_cast<char>(removal.is_quorum);
    out += static_cast<char>(stored_kind_of(removal));
    append_log_time(out, removal.time);
    append_long_string(out, removal.log);
    append_big_endian(out, removal.position, 8);
    append_big_endian(out, removal.messages, 8);
    if (stored_kind_of(removal) == StoredRemovalKind::discard) {
        append_discard(out, *removal.discard);
    }
}

LoggedRemoval read_logged_removal(FieldReader& reader) {
    LoggedRemoval removal{.queue = read_queue_name(reader), .is_quorum = reader.number(1) != 0};
    const auto kind = static_cast<StoredRemovalKind>(reader.number(1));
    if (kind > StoredRemovalKind::discard) {
        throw Error(ErrorCode::failed, "invalid kind of removal");
    }
    removal.is_expiry = kind == StoredRemovalKind::expiry;
    removal.is_deletion = removal.is_expiry || kind == StoredRemovalKind::deletion;
    removal.time = read_log_time(reader);
    removal.log = reader.long_string();
    removal.position = reader.number(8);
    removal.messages = reader.number(8);
    if (kind == StoredRemovalKind::discard) {
        removal.discard = read_discard(reader);
    }
    return removal;
}

void append_undo_gaps(std::string& out, const std::vector<UndoGap>& gaps) {
    append_big_endian(out, gaps.size(), 4);
    for (const auto& gap : gaps) {
        append_queue_name(out, gap.queue);
        out += static_cast<char>(gap.is_quorum);
        append_log_time(out, gap.from);
        append_log_time(out, gap.to);
        append_long_string(out, gap.cause);
    }
}

std::vector<UndoGap> read_undo_gaps(FieldReader& reader) {
    std::vector<UndoGap> gaps;
    for (auto left = reader.number(4); left > 0; --left) {
        gaps.push_back({.queue = read_queue_name(reader),
                        .is_quorum = reader.number(1) != 0,
                        .from = read_log_time(reader),
                        .to = read_log_time(reader),
                        .cause = std::string(reader.long_string())});
    }
    return gaps;
}

}  // namespace hot_backup
