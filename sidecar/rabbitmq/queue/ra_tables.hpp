// Ra's two Dets tables, which are usually not closed when a node crashes.
//
//     names.dets   {ServerName, Uid}
//     meta.dets    {Uid, CurrentTerm, VotedFor, LastApplied}
#pragma once

#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include <map>

namespace hot_backup {

template <class Row>
struct RaTable {
    std::string path;
    std::map<std::string, Row> rows = {};  // by UID
    bool usable = false;                   // the file exists and is intact
    bool damaged = false;
    bool closed = false;  // no change was pending, so the rows are current
};

struct RaProgress {
    std::uint64_t term = 0;
    std::uint64_t applied = 0;
    std::string server = {};  // the name of the server that it voted for, which is its own too
};

using RaNames = RaTable<std::string>;
using RaMeta = RaTable<RaProgress>;

// `directory` is that of the Ra system. Rows are also found in a damaged table.
RaNames read_ra_names(DataDirectory& data, const std::string& directory);
RaMeta read_ra_meta(DataDirectory& data, const std::string& directory);

// Both encode a table marked as unclosed, so Erlang builds its hash index when opening it.
std::string ra_names_file(const std::map<std::string, std::string>& rows);
std::string ra_meta_file(const std::map<std::string, RaProgress>& rows);

}  // namespace hot_backup
