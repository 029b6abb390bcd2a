// The input is a recovery file. What is accepted must mean the same when it is written again.
#include "sidecar/base/error.hpp"
#include "sidecar/broker/recovery_file.hpp"

#include <cstdint>
#include <cstdlib>

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer's name.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace hot_backup;
    RecoveryFile file;
    try {
        file = parse_recovery_file(std::string(data, data + size), "input");
    } catch (const Error&) {
        return 0;
    }
    const auto text = to_text(file, "rabbit@a");
    if (to_text(parse_recovery_file(text, "output"), "rabbit@a") != text) {
        std::abort();
    }
    return 0;
}
