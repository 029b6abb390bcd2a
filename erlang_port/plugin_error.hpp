// Errors as they cross the protocol: docs/internals/protocol.md, "Grammar", Error.
#pragma once

#include "erlang_port/term.hpp"
#include "sidecar/base/error.hpp"

namespace erlang {

// The plugin's error as ours: `cancelled` is interrupted, `mismatch` is unreachable, everything
// else failed. One without a hint gets one that points to the broker's log.
hot_backup::Error plugin_error(const Map& error);

// Error unreachable: the plugin on this node is not of the program's release.
hot_backup::Error other_release_error(const std::string& node, const std::string& plugin_version);

// Ours for the plugin: interrupted is `cancelled`, usage (a request that we do not know) is
// `unsupported`, everything else `failed`.
Term error_for_plugin(const hot_backup::Error& error);

}  // namespace erlang
