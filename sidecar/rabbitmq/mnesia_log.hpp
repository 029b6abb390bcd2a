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
#include <vector>

namespace hot_backup {

// Whether there is one, with its header.
bool is_mnesia_log(const Path& path);

// Reads the terms of such a file in order, without those of which Mnesia would find only a part;
// none where there is no file. Returns where the last one ends.
std::uint64_t read_mnesia_log(const Path& path,
                              const std::function<void(const erlang::Term&)>& consume);

// Adds terms behind the last one.
void append_to_mnesia_log(const Path& path, const std::vector<erlang::Term>& terms);

}  // namespace hot_backup
