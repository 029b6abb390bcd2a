// libFuzzer: whatever the index of a write-ahead log holds, a scan ends or throws an Error.
#include "tests/rabbitmq/shared_wal.hpp"

// The input is XORed over a valid index, whose digests a fuzzer could not guess.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    static ra_files::SharedWal log;
    static const auto valid = (log.update_index(), log.index());
    auto& index = log.index() = valid;
    index.resize(std::max(size, index.size()));
    for (std::size_t at = 0; at < size; ++at) {
        index[at] = static_cast<char>(index[at] ^ data[at]);
    }
    try {
        log.scan("rare");
    } catch (const hot_backup::Error&) {
        return 0;
    }
    return 0;
}
