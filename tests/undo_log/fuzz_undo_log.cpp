// libFuzzer: any undo spool gives a readable slice or an Error, and so does any undo table.
#include "sidecar/base/error.hpp"
#include "sidecar/undo/log/classic_runs.hpp"
#include "sidecar/undo/log/undo_slicer.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

namespace {

using namespace hot_backup;

// Each record is the number of its file, its size in one byte, and its body.
void slice_spool(std::string_view input) try {
    const std::vector<std::string> names{"1.marks", "1.batches", "U-1.removal",
                                         "cursor",  "progress",  "2.marks"};
    harness::MemoryDirectory files;
    files.files = {{names[0], ""}, {names[1], ""}, {names[2], ""}};
    while (input.size() > 1) {
        const auto& name = names[static_cast<unsigned char>(input[0]) % names.size()];
        const auto body = input.substr(2, static_cast<unsigned char>(input[1]));
        files.files[name] += spool_record(body);
        input.remove_prefix(2 + body.size());
    }
    const Timestamp instant(std::chrono::seconds(1));
    const auto spool = open_undo_spool(files, names, {}).value();
    const ClassicRuns runs(spool, instant);
    runs.waiting();
    runs.compacted();
    harness::MemoryDirectory stored;
    slice_undo_log(spool, {instant, instant, instant}, [&](auto number, auto bytes) {
        stored.files[undo_removal_path(number)] += bytes;
    });
    for (const auto& file : stored.list(message_log_kind)) {
        const KeySet keys(read_removal_head(stored, file.path).keys);
        for_each_undo_entry(stored, file, [&](const auto& entry, auto) { keys.find(entry.key); });
    }
} catch (const Error&) {
    return;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) try {
    const std::string input(data, data + size);
    slice_spool(input);
    parse_undo_table(input);
    return 0;
} catch (const Error&) {
    return 0;
}
