// Helpers for the terms in Ra's files, whose shape may be anything after damage.
#pragma once

#include "erlang_port/external_term.hpp"
#include "erlang_port/term_view.hpp"
#include "sidecar/base/error.hpp"

#include <string>

namespace hot_backup {

// Whether `decode` ends without an Error. It must not read files, whose errors would be hidden.
template <class Decode>
bool ra_decodes(const Decode& decode) {
    try {
        decode();
        return true;
    } catch (const Error&) {
        return false;
    }
}

inline std::string ra_external(const erlang::Term& term) {
    std::string bytes;
    erlang::encode_message(term, bytes);
    return bytes;
}

// The entry with which a leader raises the machine version.
inline std::string ra_noop(std::int64_t time, std::int64_t machine_version) {
    return ra_external(
        erlang::tuple({erlang::atom("noop"), erlang::map({{"ts", time}}), machine_version}));
}

}  // namespace hot_backup
