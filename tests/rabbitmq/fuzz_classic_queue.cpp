// libFuzzer: whatever the files of a classic queue hold, it is read or refused with an Error, and
// the salvage check repairs them so that no message fails to be read.
#include "sidecar/rabbitmq/queue/transient_export.hpp"
#include "sidecar/rabbitmq/salvage/classic_check.hpp"
#include "tests/rabbitmq/queue_file_builders.hpp"

using namespace queue_files;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    // The input is the contents of the files, with a separator between them.
    constexpr std::string_view separator = "||";
    std::string_view rest(reinterpret_cast<const char*>(data), size);
    MemoryDirectory directory;
    ClassicSegment().write(directory, queue_directory + "0");
    directory.files[shared_store + "1.sqs"] = sqs_header;
    for (const std::string& path :
         {queue_directory + "0.qi", queue_directory + "0.qs", shared_store + "0.rdq",
          queue_directory + "0.idx", queue_directory + "journal.jif", vhost_directory + ".config",
          shared_store + "1.sqs", hot_backup::transient_export_path("/", "q")}) {
        const std::string_view content = rest.substr(0, rest.find(separator));
        directory.files[path] += content;
        rest.remove_prefix(std::min(rest.size(), content.size() + separator.size()));
    }
    hot_backup::RepairedDirectory repaired(directory);
    hot_backup::NodeCheck check{repaired, "rabbit@host", {{"/", "q"}}};
    hot_backup::check_classic_queues(check);
    try {
        read_all(*hot_backup::open_classic_queue(repaired, "/", "q", std::nullopt));
    } catch (const hot_backup::UnsupportedQueue&) {
        return 0;
    }
    try {
        read_all(*hot_backup::open_classic_queue(directory, "/", "q", std::nullopt, true));
    } catch (const hot_backup::Error&) {
        return 0;
    }
    return 0;
}
