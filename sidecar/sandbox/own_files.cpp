#include "sidecar/sandbox/own_files.hpp"

#include "sidecar/base/version.hpp"
#include "sidecar/storage/target_file.hpp"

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

std::string versioned_plugin_name() {
    return "rabbitmq_hot_backup-" + std::string(program_version);
}

bool is_plugin_itself(const Path& directory) {
    return is_there(directory / "ebin/rabbitmq_hot_backup.app");
}

}  // namespace

Path own_plugins_directory() {
    if (auto unpacked = own_directory().parent_path(); is_plugin_itself(unpacked)) {
        return unpacked;
    }
    const auto plugin = versioned_plugin_name();
    std::error_code error;
    for (const char* place : {"../rabbitmq/plugins", "../plugins"}) {
        const auto directory = own_directory() / place;
        if (fs::is_directory(directory / plugin, error)) {
            return fs::canonical(directory);
        }
    }
    fail("the plugin " + plugin);
}

Path loadable_plugins_directory(const Path& plugins, const Path& scratch) {
    if (!is_plugin_itself(plugins)) {
        return plugins;
    }
    auto directory = scratch / "own-plugin";
    if (!is_there(directory)) {
        make_directory(directory);
        make_link(directory / versioned_plugin_name(), plugins);
    }
    return directory;
}

Path own_preloaded_library() {
    auto library = own_directory() / "librabbitmq_hot_backup_sandbox.so";
    if (!fs::exists(library)) {
        fail("the library " + library.filename().string());
    }
    return library;
}

}  // namespace hot_backup
