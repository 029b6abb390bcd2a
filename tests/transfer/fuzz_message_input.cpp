// libFuzzer: whatever the input of `import` is, it yields messages or an Error.
#include "tests/transfer/split_json.hpp"

#include <cstdint>
#include <cstdlib>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (!split_json::is_consistent({reinterpret_cast<const char*>(data), size}, 1 + size % 7)) {
        std::abort();
    }
    return 0;
}
