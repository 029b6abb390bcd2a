#include "sidecar/sandbox/own_files.hpp"

#include "sidecar/base/version.hpp"

#include <string>
#include <system_error>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

constexpr const char* installation_hint =
    "Install the same version of the CLI and the plugin together.";

Path own_directory() {
    std::error_code error;
    return fs::canonical("/proc/self/exe", error).parent_path();
}

[[noreturn]] void fail(const std::string& what) {
    throw Error(
        ErrorCode::failed,
        "cannot find " + what + " relative to the executable in " + own_directory().string(),
        installation_hint);
}

}  // namespace

Path own_plugins_directory() {
    const auto plugin = "rabbitmq_hot_backup-" + std::string(program_version);
    std::error_code error;
    // In the plugin itself, where that came out of an archive: a link to it alone, for beside it
    // lie the plugins of a RabbitMQ that need not be the one that is booted.
    for (const char* place : {"plugins", "../rabbitmq/plugins", "../plugins"}) {
        const auto directory = own_directory() / place;
        if (fs::is_directory(directory / plugin, error)) {
            return fs::canonical(directory);
        }
    }
    fail("the plugin " + plugin);
}

Path own_preloaded_library() {
    auto library = own_directory() / "librabbitmq_hot_backup_sandbox.so";
    if (!fs::exists(library)) {
        fail("the library " + library.filename().string());
    }
    return library;
}

}  // namespace hot_backup
