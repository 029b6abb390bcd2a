#include "sidecar/rabbitmq/salvage/mnesia_check.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/mnesia_log.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

// Every release with Mnesia has them.
constexpr std::array mnesia_table_files{
    "rabbit_durable_exchange.DCD",   "rabbit_durable_queue.DCD", "rabbit_durable_route.DCD",
    "rabbit_runtime_parameters.DCD", "rabbit_user.DCD",          "rabbit_user_permission.DCD",
    "rabbit_topic_permission.DCD",   "rabbit_vhost.DCD"};

constexpr std::array node_term_files{"cluster_nodes.config", "nodes_running_at_shutdown",
                                     "rabbit_serial", "schema_version"};

struct MnesiaFault {
    std::optional<std::uint64_t> offset;
    std::string reason;
};

// Whether a crash explains the entry at `place`: the file ends in it, or has only zeros from within
// it, and no entry follows.
bool is_torn_mnesia_entry(DataDirectory& data, const DataFile& file, std::uint64_t place) {
    const std::string_view rest = data.read(file, place, file.size - place);
    const std::size_t written = rest.find_last_not_of('\0') + 1;
    const auto header = parse_mnesia_entry_header(rest);
    if (!header) {
        return written < MnesiaEntryHeader::shortest;
    }
    for (std::size_t at = MnesiaEntryHeader::shortest; at < written; ++at) {
        if (parse_mnesia_entry_header(rest.substr(at))) {
            return false;
        }
    }
    return written < header->size + header->term_size;
}

// Returns the first fault. `may_be_new`: a crash may have preceded the write of the log's header.
std::optional<MnesiaFault> fault_in_mnesia_log(DataDirectory& data, const DataFile& file,
                                               bool may_be_new) {
    const std::string header(data.read(file, 0, mnesia_log_header));
    if (header.size() < mnesia_log_header && may_be_new) {
        return std::nullopt;
    }
    if (header != open_mnesia_log && header != closed_mnesia_log) {
        return header.empty() ? MnesiaFault{std::nullopt, "the file is empty"}
                              : MnesiaFault{0, "the file header is invalid"};
    }
    for (std::uint64_t place = mnesia_log_header; place < file.size;) {
        const auto entry =
            parse_mnesia_entry_header(data.read(file, place, MnesiaEntryHeader::shortest));
        if (!entry || entry->size + entry->term_size > file.size - place ||
            !is_mnesia_term(data.read(file, place + entry->size, entry->term_size))) {
            if (header == open_mnesia_log && is_torn_mnesia_entry(data, file, place)) {
                break;
            }
            return MnesiaFault{place, "a record is malformed or incomplete"};
        }
        place += entry->size + entry->term_size;
    }
    return std::nullopt;
}

// A DETS file begins with `FreeLists:32, Magic:32, Closed:32`. A closed one ends with its
// free lists.
std::optional<MnesiaFault> fault_in_mnesia_schema(DataDirectory& data) {
    constexpr std::uint64_t magic = 0x0ABCDEF;
    constexpr std::size_t header_size = 12;
    const auto file = data.find("schema.DAT");
    if (!file) {
        return MnesiaFault{std::nullopt, "the file is missing"};
    }
    const std::string header(data.read(*file, 0, header_size));
    if (header.size() < header_size || load_big_endian<4>(&header[4]) != magic) {
        return MnesiaFault{0, "the file header is invalid"};
    }
    if (load_big_endian<4>(&header[8]) == 1 && load_big_endian<4>(&header[0]) >= file->size) {
        return MnesiaFault{file->size, "the file is truncated"};
    }
    return std::nullopt;
}

// Such a file has terms of ASCII, each with a full stop, and is replaced atomically.
bool is_node_term_file(DataDirectory& data, const DataFile& file) {
    constexpr std::uint64_t largest = std::uint64_t{1} << 20U;
    const std::string_view text = data.read(file, 0, largest);
    const auto last = text.find_last_not_of(" \r\n");
    return last != std::string_view::npos && text[last] == '.' &&
           std::ranges::all_of(text, [](char c) {
               return (c >= ' ' && c <= '~') || c == '\n' || c == '\r' || c == '\t';
           });
}

void check_mnesia_store(NodeCheck& check) {
    DataDirectory& data = check.data.original();
    const auto report = [&](const std::string& path, const MnesiaFault& fault, bool has_records) {
        check.findings.damage.push_back(
            {path, fault.offset, fault.reason,
             has_records ? "copied the readable records to a new store" : "wrote a new file"});
        check.findings.metadata_loss |= has_records;
    };
    // While Mnesia moves PREVIOUS.LOG into the tables, it creates LATEST.LOG and the .DCL files.
    const bool is_dumping = data.find("PREVIOUS.LOG").has_value();
    for (const auto& file : data.list("")) {
        const std::string_view path = file.path;
        const bool is_table = path.ends_with(".DCD");
        if (path.contains('/') || !(is_table || path.ends_with(".DCL") || path.ends_with(".LOG"))) {
            continue;
        }
        if (const auto fault = fault_in_mnesia_log(
                data, file, is_dumping && !is_table && path != "PREVIOUS.LOG")) {
            report(file.path, *fault, path != "DECISION_TAB.LOG");
        }
    }
    const MnesiaFault missing{std::nullopt, "the file is missing"};
    for (const char* table : mnesia_table_files) {
        if (!data.find(table)) {
            report(table, missing, true);
        }
    }
    if (!is_dumping && !data.find("LATEST.LOG")) {
        report("LATEST.LOG", missing, true);
    }
    if (const auto fault = fault_in_mnesia_schema(data)) {
        report("schema.DAT", *fault, false);
    }
}

}  // namespace

void check_mnesia(NodeCheck& check) {
    DataDirectory& data = check.data.original();
    // With Khepri, only plugins have tables in Mnesia.
    if (std::ranges::any_of(mnesia_table_files,
                            [&](const char* table) { return data.find(table).has_value(); })) {
        check_mnesia_store(check);
    }
    for (const char* name : node_term_files) {
        if (const auto file = data.find(name); file && !is_node_term_file(data, *file)) {
            check.findings.damage.push_back(
                {name, std::nullopt, "the file has no valid term", "wrote a new file"});
        }
    }
}

}  // namespace hot_backup
