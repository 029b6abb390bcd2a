// libFuzzer: whatever the bytes are, JsonValue refuses them or reads what nlohmann/json reads.
#include "tests/base/same_json.hpp"

#include <cstdint>
#include <cstdlib>

using namespace hot_backup;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view line(reinterpret_cast<const char*>(data), size);
    // It refuses more than nlohmann/json does: deep nesting, zero bytes, a byte order mark.
    if (const auto ours = JsonValue::parse(line)) {
        const auto theirs = Json::parse(line, nullptr, false);
        if (theirs.is_discarded() || !same_json::is_same(*ours, theirs)) {
            std::abort();
        }
    }
    return 0;
}
