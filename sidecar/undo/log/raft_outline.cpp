#include "sidecar/undo/log/raft_outline.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/message_log/slice_table.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"

#include <array>

namespace hot_backup {
namespace {

constexpr std::string_view raft_outline_magic = "RHRO\1";
constexpr std::array member_outline_numbers{
    &MemberOutline::term,           &MemberOutline::last,
    &MemberOutline::complete_after, &MemberOutline::last_notable,
    &MemberOutline::last_expiry,    &MemberOutline::counted_after,
    &MemberOutline::hole_end,       &MemberOutline::return_before_hole,
    &MemberOutline::limits};

void append_member_outline(std::string& out, const MemberOutline& member) {
    for (const auto number : member_outline_numbers) {
        append_big_endian(out, member.*number, 8);
    }
    out += static_cast<char>(member.has_unexamined_end);
    append_log_time(out, member.watched_until);
    append_log_time(out, member.examined_since);
    append_big_endian(out, member.returns.size(), 1);
    for (const auto index : member.returns) {
        append_big_endian(out, index, 8);
    }
}

MemberOutline read_member_outline(FieldReader& reader) {
    MemberOutline member;
    for (const auto number : member_outline_numbers) {
        member.*number = reader.number(8);
    }
    member.has_unexamined_end = reader.number(1) != 0;
    member.watched_until = read_log_time(reader);
    member.examined_since = read_log_time(reader);
    for (auto left = reader.number(1); left > 0; --left) {
        member.returns.push_back(reader.number(8));
    }
    return member;
}

}  // namespace

std::string encode_raft_outline(const RaftOutline& outline) {
    std::string out(raft_outline_magic);
    append_log_time(out, outline.origin);
    append_long_string(out, outline.timeline);
    out += static_cast<char>(outline.is_complete);
    const auto& position = outline.position;
    append_long_string(out, position.log);
    append_big_endian(out, position.last_record, 8);
    append_big_endian(out, position.end, 8);
    append_long_string(out, position.anchor);
    append_big_endian(out, position.writers.size(), 4);
    for (const auto& [writer, uid] : position.writers) {
        append_big_endian(out, writer, 3);
        append_long_string(out, uid);
    }
    append_big_endian(out, outline.members.size(), 4);
    for (const auto& [uid, member] : outline.members) {
        append_long_string(out, uid);
        append_member_outline(out, member);
    }
    return out;
}

std::optional<RaftOutline> parse_raft_outline(std::string_view bytes) try {
    if (!bytes.starts_with(raft_outline_magic)) {
        return std::nullopt;
    }
    FieldReader reader(bytes.substr(raft_outline_magic.size()));
    RaftOutline outline;
    outline.origin = read_log_time(reader);
    outline.timeline = reader.long_string();
    outline.is_complete = reader.number(1) != 0;
    auto& position = outline.position;
    position.log = reader.long_string();
    position.last_record = reader.number(8);
    position.end = reader.number(8);
    position.anchor = reader.long_string();
    for (auto left = reader.number(4); left > 0; --left) {
        const auto writer = reader.number(3);
        position.writers.emplace(writer, reader.long_string());
    }
    for (auto left = reader.number(4); left > 0; --left) {
        const auto uid = reader.long_string();
        outline.members.emplace(uid, read_member_outline(reader));
    }
    return outline;
} catch (const Error&) {
    return std::nullopt;
}

}  // namespace hot_backup
