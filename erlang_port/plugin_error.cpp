#include "erlang_port/plugin_error.hpp"

#include "sidecar/base/version.hpp"

#include <algorithm>
#include <string>

namespace erlang {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

std::string text(const Map& error, std::string_view key) {
    const auto* found = error.find(key);
    const auto* bytes = found ? found->as<Binary>() : nullptr;
    return bytes ? bytes->bytes : std::string();
}

ErrorCode code_of(const Map& error) {
    const auto* code = error.find("code");
    if (code && code->is_atom("cancelled")) {
        return ErrorCode::interrupted;
    }
    if (code && code->is_atom("locked")) {
        return ErrorCode::locked;
    }
    return code && code->is_atom("mismatch") ? ErrorCode::unreachable : ErrorCode::failed;
}

hot_backup::ErrorCause cause_of(const Map& error) {
    const auto& names = hot_backup::error_cause_names;
    const auto* found = std::find(names.begin(), names.end(), text(error, "cause"));
    return static_cast<hot_backup::ErrorCause>(found == names.end() ? 0 : found - names.begin());
}

}  // namespace

Error plugin_error(const Map& error) {
    auto message = text(error, "message");
    if (message.empty()) {
        message = "the plugin reported an error without a message: " + to_string(Term(error));
    }
    auto hint = text(error, "hint");
    if (hint.empty()) {
        hint = "Check the broker's log.";
    }
    return {code_of(error), message, hint, cause_of(error)};
}

Error other_release_error(const std::string& node, const std::string& plugin_version) {
    return {ErrorCode::unreachable,
            node + " runs version " + plugin_version + " of the plugin, but this program is " +
                "version " + std::string(hot_backup::program_version),
            "Use the program that came with that plugin, or finish the upgrade: see \"Upgrade the "
            "plugin\" in the manual."};
}

Term error_for_plugin(const Error& error) {
    const char* code = "failed";
    if (error.code() == ErrorCode::interrupted) {
        code = "cancelled";
    } else if (error.code() == ErrorCode::usage) {
        code = "unsupported";
    }
    return map(
        {{"code", atom(code)}, {"hint", binary(error.hint())}, {"message", binary(error.what())}});
}

}  // namespace erlang
