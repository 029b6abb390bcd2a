// libFuzzer: whatever the bytes are, the parsers of addresses, connection strings, signatures and
// token answers refuse them, or return what can be put into a request.
#include "sidecar/storage/azure/connection_string.hpp"
#include "sidecar/storage/http/token_service.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "sidecar/storage/store_address.hpp"

#include <cstdint>
#include <cstdlib>

using namespace hot_backup;

namespace {

void require_one_word(const std::string& text) {
    if (text.empty() || text.find_first_of(std::string_view(" \r\n\0", 4)) != text.npos) {
        std::abort();
    }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    if (const auto connection = parse_connection_string(text);
        connection && connection->endpoint.empty()) {
        std::abort();
    }
    if (const auto sas = parse_sas(text)) {
        require_one_word(*sas);
        if (parse_sas(*sas) != sas) {
            std::abort();
        }
    }
    if (const auto token = parse_token_answer(text)) {
        require_one_word(token->value);
    }
    read_default_profile(text);
    if (const auto kind = store_kind(text)) {
        if (!has_scheme(text)) {
            std::abort();
        }
        try {
            require_one_word(parse_store_address(text, *kind).bucket);
        } catch (const Error&) {
            // Refused.
        }
    }
    return 0;
}
