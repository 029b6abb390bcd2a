#include "tests/harness/quick_boot.hpp"

#include "tests/harness/paths.hpp"

#include <algorithm>
#include <set>

namespace harness {
namespace {

namespace fs = std::filesystem;

// The module lies in a directory of its own: the node is to find the plugin as any node does.
void load_modules_together(const fs::path& directory, Environment& environment) {
    const std::string module = "rabbit_hot_backup_quick_boot";
    std::set<fs::path> builds;
    for (const auto& file : fs::recursive_directory_iterator(built_path("plugins"))) {
        if (file.path().stem() == module) {
            builds.insert(file.path());
        }
    }
    if (builds.empty()) {
        return;
    }
    // See recompile_plugin.sh.
    const bool has_later_erlang = tested_version() >= hot_backup::RabbitmqVersion{4, 3, 0};
    fs::create_directory(directory);
    fs::copy(has_later_erlang ? *builds.rbegin() : *builds.begin(), directory);
    environment.emplace("RABBITMQ_SERVER_START_ARGS", "-pz " + directory.string());
    environment.emplace("RABBITMQ_BOOT_MODULE", module);
}

// Links the plugins that `names` mentions, and those that their .app files mention. False: one is
// an archive, whose needs cannot be read.
bool link_plugins(const std::string& names, const fs::path& from, const fs::path& to) {
    return std::ranges::all_of(fs::directory_iterator(from), [&](const fs::path& plugin) {
        const std::string file = plugin.filename();
        const std::string name = file.substr(0, file.find('-'));
        if (!name.starts_with("rabbitmq_") || names.find(name) == std::string::npos ||
            fs::exists(to / file)) {
            return true;
        }
        fs::create_symlink(plugin, to / file);
        return fs::is_directory(plugin) &&
               link_plugins(read_file(plugin / "ebin" / (name + ".app")), from, to);
    });
}

// RabbitMQ reads the schema of each plugin that it has, enabled or not, at each start. An empty
// directory is enough to have it read its own.
void offer_few_plugins(const fs::path& all, const fs::path& few, BrokerOptions& options) {
    fs::create_directories(few / "rabbit");
    if (std::ranges::all_of(options.plugins,
                            [&](const auto& name) { return link_plugins(name, all, few); })) {
        options.environment.emplace(
            "RABBITMQ_PLUGINS_DIR",
            (options.hot_backup ? built_path("plugins") + ":" : "") + few.string());
    }
}

}  // namespace

void boot_quickly(const fs::path& home, const fs::path& files, BrokerOptions& options) {
    load_modules_together(files / "boot", options.environment);
    offer_few_plugins(home / "plugins", files / "few_plugins", options);
    if (tested_version() < hot_backup::RabbitmqVersion{3, 13, 0}) {
        // The node and each command start a second VM only to have an epmd. With +V it ends at
        // once.
        options.environment.emplace("ERL_FLAGS", "-env ERL_ZFLAGS +V");
    }
}

}  // namespace harness
