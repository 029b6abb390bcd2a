// Mnesia log format: Mnesia's files are Erlang disk_logs, with an eight-byte header followed by
// terms, each preceded by its length and a marker.
//
//     rabbit_durable_route.DCD    a table's records
//     rabbit_durable_route.DCL    later changes to them
//     PREVIOUS.LOG, LATEST.LOG    transactions not yet in any table's file, older ones first
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/storage/file_system.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

namespace hot_backup {

inline constexpr std::size_t mnesia_log_header = 8;
inline constexpr std::string_view open_mnesia_log{"\1\2\3\4\6\7\x08\x09", mnesia_log_header};
inline constexpr std::string_view closed_mnesia_log{"\1\2\3\4\x63\x58\x4D\x0B", mnesia_log_header};

struct MnesiaEntryHeader {
    static constexpr std::size_t shortest = 8;

    std::size_t size = 0;
    std::size_t term_size = 0;  // follows the header
};
// Parses the first `shortest` bytes. Nothing if the input is too short or lacks the marker.
std::optional<MnesiaEntryHeader> parse_mnesia_entry_header(std::string_view bytes);
// The format has no checksum: an entry counts if it is a well-formed term.
bool is_mnesia_term(std::string_view message);
// The term with its entry header.
std::string mnesia_log_entry(const erlang::Term& term);

// Whether the file exists and is long enough to contain a log header.
bool is_mnesia_log(const Path& path);

// Reads the terms of a log in order, skipping incomplete ones as Mnesia does. Returns the offset
// after the last term. A missing file has no terms.
std::uint64_t read_mnesia_log(const Path& path,
                              const std::function<void(const erlang::Term&)>& consume);

// Appends terms after the log's last complete term.
void append_to_mnesia_log(const Path& path, const std::vector<erlang::Term>& terms);

}  // namespace hot_backup
