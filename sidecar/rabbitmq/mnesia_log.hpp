// Mnesia's files, which are logs of Erlang's disk_log: a header of eight bytes, then terms, each
// behind its length and a mark.
//
//     rabbit_durable_route.DCD    a table's records
//     rabbit_durable_route.DCL    what was done to them since then
//     PREVIOUS.LOG, LATEST.LOG    transactions that are in no table's file yet, the older ones
//     first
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
