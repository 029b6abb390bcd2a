// libFuzzer: whatever the files of a stream hold, it is read or refused with an Error; and its
// check never fails.
#include "sidecar/rabbitmq/salvage/stream_check.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"

using namespace queue_files;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (size < 2) {
        return 0;
    }
    // The input is a number of records, the size of further index records, those, and entries. The
    // entries get a chunk with a correct checksum, and also follow it as they are.
    const std::string rest(reinterpret_cast<const char*>(data) + 2, size - 2);
    const std::string index = rest.substr(0, data[1]);
    const std::string entries = rest.substr(index.size());
    StreamSegment segment;
    segment.add_chunk(entries, data[0]);
    segment.index += index;
    segment.chunks += entries;
    MemoryDirectory directory;
    segment.add({"last"}).write(directory);
    hot_backup::RepairedDirectory repaired(directory);
    hot_backup::NodeCheck check{repaired, "rabbit@host", {}};
    hot_backup::check_streams(check);
    try {
        read_all(*open_stream_s(directory));
    } catch (const hot_backup::Error&) {
        return 0;
    }
    return 0;
}
