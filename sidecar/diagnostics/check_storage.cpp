#include "sidecar/diagnostics/check_storage.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/random_uuid.hpp"
#include "sidecar/broker/broker.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/repository/open.hpp"
#include "sidecar/storage/object/cache_control.hpp"
#include "sidecar/storage/object/object_file_system.hpp"
#include "sidecar/storage/object_store.hpp"
#include "sidecar/storage/store_address.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

namespace hot_backup {
namespace {

void write_read_list_delete(FileSystem& file_system, const Path& directory) {
    const auto name = "probe-" + random_uuid();
    const auto path = directory / name;
    const auto expect = [&](bool holds, const char* problem) {
        if (!holds) {
            throw Error(ErrorCode::failed, "the test file " + path.string() + ' ' + problem,
                        "Backups need storage with read-after-write consistency. Check for a "
                        "cache or proxy in front of it.");
        }
    };
    try {
        const auto file = file_system.new_file(path);
        file->append(name);
        file->commit();
        expect(read_current(file_system, path) == name, "has different content when read back");
        refresh_listing(file_system, directory);
        expect(std::ranges::count(file_system.list(directory), name) == 1, "is not listed");
    } catch (const Error&) {
        try {
            file_system.remove(path);
        } catch (const Error&) {
            // The first error is the cause.
        }
        throw;
    }
    file_system.remove(path);
    expect(!file_system.probe(path), "still exists after it was deleted");
}

void require_writable(const Path& directory, NodeInquiry* node) {
    const auto require = [&](const FileAccess& access, const std::string& who) {
        if (!access.readable || !access.writable) {
            throw Error(ErrorCode::failed, who + " cannot write to " + directory.string(),
                        "Make the user that RabbitMQ runs as its owner, and run the check as that "
                        "user. Make sure that the file system is not mounted read-only.");
        }
    };
    require(own_access(directory), "this user");
    if (node != nullptr) {
        require(node->access(directory), "the node " + node->name());
    }
}

// A file without a name disturbs no first backup, and does not outlive a killed process. Network
// file systems have none.
bool can_write_unnamed_file(const Path& directory) {
    const Descriptor file(::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600));
    return file && ::write(file.number(), "x", 1) == 1 && ::fsync(file.number()) == 0;
}

}  // namespace

void test_proposed_location(const std::string& address) {
    auto& file_system = storage_of(address);
    const auto location = absolute_directory(address);
    if (open_if_initialized(location) || is_in_store(location)) {
        check_storage(location, nullptr);
        return;
    }
    const auto directory = nearest_existing(location);
    if (!own_access(directory).writable) {
        throw Error(ErrorCode::failed, "RabbitMQ's user cannot write to " + directory.string(),
                    "Create " + location.string() + " with that user as its owner.");
    }
    check_storage(location, nullptr);
    if (!can_write_unnamed_file(directory)) {
        write_read_list_delete(file_system, directory);
    }
}

std::optional<Repository> open_if_initialized(const Path& location) {
    try {
        return open_repository(location);
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        return std::nullopt;
    }
}

void throw_if_repository_replaced(const erlang::NodeOptions& node, const Path& location,
                                  const std::string& id) {
    const auto known = connect_to_plugin(node).describe(location.string()).repository_id;
    if (!known.empty() && known != id) {
        throw Error(ErrorCode::failed,
                    "the repository that the node used in " + location.string() +
                        (id.empty() ? " is missing" : " was replaced by another one"),
                    missing_repository_advice(location.native()) +
                        " If it is lost, run `rabbitmq-hot-backup create --new-repository`.");
    }
}

Path nearest_existing(Path location) {
    while (location.has_relative_path() && !storage_of(location).status(location)) {
        location = location.parent_path();
    }
    return location;
}

std::string check_storage(const Path& location, NodeInquiry* node) {
    const std::string tested = "write, read, list and delete work";
    auto& file_system = storage_of(location);
    if (const auto* objects = object_storage_of(file_system)) {
        write_read_list_delete(file_system, location / probe_directory);
        return tested +
               (objects->object_lock().count() > 0 ? "; object lock is tested by each backup" : "");
    }
    // In a directory that is not a repository yet, a probe would make the first backup fail.
    if (!file_system.status(location / "repository.json")) {
        const auto directory = nearest_existing(location);
        if (directory != location && directory != location.parent_path()) {
            throw Error(
                ErrorCode::failed,
                "the parent directory " + location.parent_path().string() + " does not exist",
                "Create it, or mount its disk.");
        }
        require_writable(directory, node);
        return directory.string() + " is writable";
    }
    for (const auto& directory : {location, location / "manifests", location / "packs"}) {
        require_writable(directory, node);
    }
    write_read_list_delete(file_system, location);
    return tested;
}

}  // namespace hot_backup
