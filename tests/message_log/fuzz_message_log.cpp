// libFuzzer: any spool gives a readable slice, and any slice is read or throws an Error.
#include "sidecar/base/error.hpp"
#include "tests/message_log/memory_spool.hpp"

namespace {

using namespace spool_files;

// Each record's body follows its size in one byte. Size 0 begins the next file.
void add_tap_files(MemorySpool& node, std::string_view input) {
    for (std::uint64_t file = 1; !input.empty();) {
        const auto body = input.substr(1, static_cast<unsigned char>(input[0]));
        file += body.empty() ? 1U : 0U;
        node.directory.files[node.spool.taps[file] = std::to_string(file)] +=
            body.empty() ? "" : framed(body);
        input.remove_prefix(1 + body.size());
    }
}

void read_slice(MemorySpool& node, std::string_view input) try {
    parse_cursor(("RHMC\1" + to_big_endian(crc32_of(input), 4)).append(input));
    node.table = parse_slice_table(input);
    node.stored.files[slice_log_path(0)] = input;
    node.for_each_entry([](std::string_view entry) { parse_tapped_message(entry); });
} catch (const Error&) {
    return;
}

}  // namespace

// The first byte selects tap files, a write-ahead log, or a table that is also its own first log.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size == 0) {
        return 0;
    }
    const std::string input(data + 1, data + size);
    MemorySpool node;
    if (data[0] > 1) {
        read_slice(node, input);
        return 0;
    }
    add_tap_files(node, input);
    node.directory.files["wal"] = input;
    node.spool.wals = {{"wal", "wal"}};
    node.spool.members["U"] = {QueueName{"/", "q"}, "", true, 2};
    for (const std::uint32_t backup : {1U, 2U}) {
        node.spool.wal_at_instant = {"wal", size * backup / 2};
        node.back_up(data[0] == 0 ? slice_taps : slice_wals, backup);
        node.for_each_entry([](std::string_view) {});
    }
    return 0;
}
