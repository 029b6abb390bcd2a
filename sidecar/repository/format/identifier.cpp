#include "sidecar/repository/format/identifier.hpp"

#include "sidecar/base/error.hpp"

#include <algorithm>
#include <format>

namespace hot_backup {
namespace {

constexpr std::size_t id_size = 20;  // YYYYMMDDTHHMMSS.mmmZ

// YYYYMMDDTHHMMSS.mmmZ as YYYY-MM-DDTHH:MM:SS.mmmZ. `id` has the length of an ID.
std::optional<Timestamp> time_of(std::string_view id) {
    auto text = std::to_array("YYYY-MM-DDTHH:MM:SS.mmmZ");
    id.copy(&text[0], 4, 0);
    id.copy(&text[5], 2, 4);
    id.copy(&text[8], 5, 6);
    id.copy(&text[14], 2, 11);
    id.copy(&text[17], 7, 13);
    return parse_timestamp({text.data(), text.size() - 1});
}

std::string id_of(Timestamp time) {
    std::string text = to_text(std::chrono::floor<std::chrono::milliseconds>(time));
    std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
    return text.substr(0, id_size - 1) + 'Z';
}

}  // namespace

std::string next_backup_id(Timestamp start, std::string_view last) {
    std::string id = id_of(start);
    const bool follows_last = id <= last;
    if (follows_last) {
        id = id_of(*time_of(last) + std::chrono::milliseconds{1});
    }
    if (is_backup_id(id)) {
        return id;
    }
    if (follows_last) {
        const std::string highest(last);
        throw Error(
            ErrorCode::failed,
            "the repository has files of backup " + highest + ", which is the highest possible ID",
            "The clock was wrong when they were created. Move highest-id, and the files in "
            "manifests and packs whose names begin with " +
                highest + ", out of the repository.");
    }
    throw Error(ErrorCode::failed,
                "the system time " + to_text(start) + " is out of range for a backup ID",
                "Correct the system clock, then try again.");
}

bool is_backup_id(std::string_view text) {
    return text.size() == id_size && text[15] == '.' && time_of(text).has_value();
}

Timestamp time_of_backup(std::string_view backup_id) {
    return time_of(backup_id).value();
}

std::string pack_name(std::string_view backup_id, unsigned number) {
    return std::format("{}.{:04}", backup_id, number);
}

bool is_pack_name(std::string_view text) {
    if (text.size() < id_size + 5 || text.size() > id_size + 11 || text[id_size] != '.' ||
        !is_backup_id(text.substr(0, id_size))) {
        return false;
    }
    const std::string_view digits = text.substr(id_size + 1);
    return std::all_of(digits.begin(), digits.end(), [](char c) { return c >= '0' && c <= '9'; });
}

std::string_view backup_of_pack(std::string_view pack_name) {
    return pack_name.substr(0, id_size);
}

bool is_shared_pack(std::string_view pack_name) {
    return pack_name.size() >= id_size + std::string_view(".100000").size();
}

}  // namespace hot_backup
