#include "tests/harness/rabbitmq.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/process.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <sstream>

namespace harness {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;
using hot_backup::RabbitmqVersion;

// The names in a directory that begin with `prefix`, without it, in ascending order.
std::vector<std::string> names_after(const std::string& prefix,
                                     const std::filesystem::path& directory,
                                     const std::vector<std::string>& launcher) {
    std::vector<std::string> names;
    if (launcher.empty()) {
        std::error_code missing;
        for (const auto& entry : std::filesystem::directory_iterator(directory, missing)) {
            names.push_back(entry.path().filename());
        }
    } else {
        const Result listed = run("ls", {directory}, {.launcher = launcher});
        if (listed.exit_code != 0) {
            throw Error(ErrorCode::failed, launcher.front() + " failed: " + listed.error_output);
        }
        std::istringstream lines(listed.output);
        for (std::string name; std::getline(lines, name);) {
            names.push_back(name);
        }
    }
    std::erase_if(names, [&](const std::string& name) { return !name.starts_with(prefix); });
    for (std::string& name : names) {
        name.erase(0, prefix.size());
    }
    std::ranges::sort(names);
    return names;
}

std::filesystem::path packaged_home(const std::vector<std::string>& launcher) {
    const std::filesystem::path parent = "/usr/lib/rabbitmq/lib";
    const std::string prefix = "rabbitmq_server-";
    const auto versions = names_after(prefix, parent, launcher);
    if (versions.empty()) {
        throw Error(ErrorCode::failed, "no RabbitMQ server below " + parent.string(),
                    "Install the package rabbitmq-server: sh tests/packages.sh");
    }
    return parent / (prefix + versions.back());
}

std::filesystem::path conda_home(const std::string& version) {
    return cached_path("rabbitmq-" + version + "/lib/rabbitmq");
}

std::string selected_release() {
    if (const auto named = hot_backup::environment_value("HOT_BACKUP_TEST_RABBITMQ")) {
        return *named;
    }
    std::string version;
    std::istringstream(read_file(source_path("tests/default_rabbitmq"))) >> version;
    return std::filesystem::exists(conda_home(version)) ? version : "debian";
}

std::filesystem::path select_rabbitmq() {
    const std::string release = selected_release();
    const auto [home, path] = find_release(release);
    if (release != "debian") {
        ::setenv("PATH", path.c_str(), 1);
    }
    return home;
}

}  // namespace

Release find_release(const std::string& release) {
    const auto path = hot_backup::environment_value("PATH").value_or("");
    if (release == "debian") {
        return {packaged_home({}), "/usr/bin:" + path};
    }
    const std::filesystem::path home =
        release.starts_with('/') ? std::filesystem::path(release) : conda_home(release);
    if (!std::filesystem::exists(home / "sbin/rabbitmq-server")) {
        throw Error(ErrorCode::failed, "no RabbitMQ server in " + home.string() +
                                           ": run sh tests/packages.sh rabbitmq VERSION");
    }
    // conda-forge installs Erlang next to RabbitMQ. Its `bin` directory stays out of PATH: that
    // also has an OpenSSL and a Perl.
    return {home, (home / "sbin").string() + ':' + (home.parent_path() / "erlang/bin").string() +
                      ':' + path};
}

std::string rabbitmq_of_mirrored_queues() {
    if (std::filesystem::exists(conda_home("3.13.7"))) {
        return "3.13.7";
    }
    return rabbitmq_version(packaged_home({})) < RabbitmqVersion{4, 0, 0} ? "debian" : "";
}

const std::filesystem::path& rabbitmq_home() {
    static const std::filesystem::path home = select_rabbitmq();
    return home;
}

std::filesystem::path rabbitmq_home(const std::vector<std::string>& launcher) {
    return launcher.empty() ? rabbitmq_home() : packaged_home(launcher);
}

RabbitmqVersion rabbitmq_version(const std::filesystem::path& home,
                                 const std::vector<std::string>& launcher) {
    // The broker's own application is among the plugins: a directory, or an archive up to 3.8.
    for (const std::string& name : names_after("rabbit-", home / "plugins", launcher)) {
        if (const auto version = RabbitmqVersion::of(name)) {
            return *version;
        }
    }
    throw Error(ErrorCode::failed, "no plugins/rabbit-VERSION in " + home.string());
}

RabbitmqVersion tested_version() {
    static const RabbitmqVersion version = rabbitmq_version(rabbitmq_home());
    return version;
}

bool has_streams() {
    return tested_version() >= RabbitmqVersion{3, 9, 0};
}

bool has_quorum_reader() {
    return tested_version() >= RabbitmqVersion{3, 10, 0};
}

bool has_undo_log() {
    return tested_version() >= RabbitmqVersion{3, 13, 0};
}

std::vector<std::string> queue_types() {
    std::vector<std::string> types{"classic", "quorum"};
    if (has_streams()) {
        types.emplace_back("stream");
    } else {
        // Not by std::cout: tests ask before anything of this file is initialized.
        std::puts("this RabbitMQ has no streams: nothing is tested of them");
    }
    return types;
}

std::string wal_size_setting(std::size_t bytes) {
    const std::string prefix =
        tested_version() < RabbitmqVersion{4, 3, 0} ? "raft" : "quorum_queue";
    return prefix + ".wal_max_size_bytes = " + std::to_string(bytes) + '\n';
}

std::vector<std::string> separate_wal_settings(const std::filesystem::path& directory) {
    const auto version = tested_version();
    if (version >= RabbitmqVersion{4, 1, 0} && version < RabbitmqVersion{4, 2, 0}) {
        std::puts("this RabbitMQ cannot restart with a separate write-ahead log: none is tested");
        return {};
    }
    return {"{wal_data_dir,\"" + directory.string() + "\"}"};
}

std::vector<std::string> metadata_stores() {
    std::vector<std::string> stores;
    if (tested_version() < RabbitmqVersion{4, 3, 0}) {
        stores.emplace_back("mnesia");
    }
    if (tested_version() >= RabbitmqVersion{4, 0, 0}) {
        stores.emplace_back("khepri");
    }
    return stores;
}

bool has_metadata_store(const std::string& store) {
    return std::ranges::count(metadata_stores(), store) > 0;
}

}  // namespace harness
