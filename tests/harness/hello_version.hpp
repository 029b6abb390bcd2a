// For tests that play the plugin or the program in a session.
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/base/version.hpp"

namespace harness {

// This release, as a hello has it.
inline erlang::Term hello_version() {
    const auto [major, minor, patch] = hot_backup::program_version_numbers;
    return erlang::list({erlang::integer(major), erlang::integer(minor), erlang::integer(patch)});
}

}  // namespace harness
