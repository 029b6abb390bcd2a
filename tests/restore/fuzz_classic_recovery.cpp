// libFuzzer: the input is 0.qi, 0.qs and 0.rdq, separated by "||". The recovery yields an Error, or
// positions within these files.
#include "sidecar/base/error.hpp"
#include "sidecar/restore/classic_recovery.hpp"

#include <algorithm>
#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) try {
    using namespace hot_backup;
    std::string_view input(reinterpret_cast<const char*>(data), size);
    const auto next_file = [&] {
        std::string file(input.substr(0, input.find("||")));
        input.remove_prefix(std::min(input.size(), file.size() + 2));
        return file;
    };
    const std::string index = next_file();
    const std::string store = next_file();
    StoreIndexRecords records;
    add_shared_records(0, input, records);
    sort_shared_records(records);
    for (const std::size_t slot : recover_segment(0, index, store, records).dropped_slots) {
        if (v2_header_size + (slot + 1) * V2Slot::width > index.size()) {
            std::abort();
        }
    }
    for (const StoreIndexRecord& record : records) {
        if (record.offset + record.size > input.size()) {
            std::abort();
        }
    }
    return 0;
} catch (const hot_backup::Error&) {
    return 0;
}
