#include "sidecar/rabbitmq/stored_messages.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"

#include <unordered_set>

namespace hot_backup {
namespace {

constexpr std::size_t stored_length_size = 8;
constexpr std::size_t identifier_size = 16;
constexpr std::size_t term_offset = stored_length_size + identifier_size;
constexpr char end_mark = '\xFF';

// The size of the message that begins at `at`; 0 when none does.
std::size_t message_at(std::string_view content, std::size_t at) {
    const std::string_view rest = content.substr(at);
    if (rest.size() <= term_offset || rest[term_offset] != erlang::version_byte) {
        return 0;
    }
    const std::uint64_t length = stored_length(rest.data());
    if (length <= identifier_size || length >= rest.size() - stored_length_size ||
        rest[stored_length_size + length] != end_mark ||
        !is_whole_term(rest.substr(term_offset, length - identifier_size))) {
        return 0;
    }
    return stored_length_size + length + 1;
}

// The next position from `at` on where a length and an identifier could be followed by a term; the
// end of the content if there is none.
std::size_t next_candidate(std::string_view content, std::size_t at) {
    const auto term = content.find(erlang::version_byte, at + term_offset);
    return term == std::string_view::npos ? content.size() : term - term_offset;
}

}  // namespace

bool is_whole_term(std::string_view bytes) {
    try {
        erlang::check_message(bytes);
        return true;
    } catch (const Error&) {
        return false;
    }
}

std::uint64_t stored_length(const char* bytes) {
    return load_big_endian<stored_length_size>(bytes);
}

std::vector<FilePart> stored_messages(std::string_view content) {
    std::vector<FilePart> found;
    std::unordered_set<std::string_view> identifiers;
    for (std::size_t at = 0; at < content.size();) {
        const std::size_t size = message_at(content, at);
        if (size == 0) {
            at = next_candidate(content, at + 1);
            continue;
        }
        if (identifiers.insert(content.substr(at + stored_length_size, identifier_size)).second) {
            if (!found.empty() && found.back().offset + found.back().size == at) {
                found.back().size += size;
            } else {
                found.push_back({at, size});
            }
        }
        at += size;
    }
    return found;
}

}  // namespace hot_backup
