#include "tests/capture/raft_entries.hpp"

#include "tests/harness/adler32.hpp"
#include "tests/harness/big_endian.hpp"

namespace capture_test {

using harness::big_endian;

std::string raft_log(std::string_view entries) {
    return std::string("RAWA\x01").append(entries);
}

std::string raft_entry(std::string_view data, const RaftEntryOptions& options) {
    const std::string uid = "2F_QQQ1ABCDEFGH";
    const std::string checked = big_endian(7, 8) + big_endian(1, 8) + std::string(data);
    const std::string writer = options.known ? big_endian(0x400000, 3)
                                             : big_endian(0, 3) + big_endian(uid.size(), 2) + uid;
    return writer + big_endian(options.adler32.value_or(harness::adler32(checked)), 4) +
           big_endian(data.size(), 4) + checked;
}

}  // namespace capture_test
