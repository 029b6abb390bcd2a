#include "sidecar/restore/target.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/repository/format/names.hpp"
#include "sidecar/restore/running_node.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/storage/file_server.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <sstream>
#include <system_error>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

// What RabbitMQ makes in a node's data directory, one or the other in every version.
constexpr std::array marks_of_a_node{"schema.DAT", "msg_stores", "quorum", "coordination"};

Path absolute_name(const Path& path) {
    std::error_code error;
    Path name = fs::absolute(path, error).lexically_normal();
    if (!name.has_filename()) {
        name = name.parent_path();  // it ended in a slash
    }
    if (error || path.empty() || !name.has_filename()) {
        throw Error(
            ErrorCode::usage, "invalid target directory \"" + path.string() + "\"",
            "Specify the node's data directory, such as /var/lib/rabbitmq/mnesia/rabbit@HOST.");
    }
    return name;
}

Path without_links(const Path& name) {
    std::error_code error;
    const Path parent = fs::canonical(name.parent_path(), error);
    if (error || !fs::is_directory(parent, error)) {
        throw Error(ErrorCode::usage,
                    "cannot restore to " + name.string() + ": directory " +
                        name.parent_path().string() + " does not exist",
                    "Create it, owned by the user that should own the node's files.");
    }
    return parent / name.filename();
}

bool is_empty_directory(const Path& path) {
    std::error_code error;
    return fs::is_directory(fs::symlink_status(path, error)) && fs::is_empty(path, error) && !error;
}

// The kernel writes blanks, line feeds and backslashes as \ooo.
std::string unescaped_mount_point(std::string_view text) {
    std::string path;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (text[at] == '\\' && at + 3 < text.size()) {
            path += static_cast<char>(std::stoi(std::string(text.substr(at + 1, 3)), nullptr, 8));
            at += 3;
        } else {
            path += text[at];
        }
    }
    return path;
}

std::vector<Path> mount_points() {
    std::vector<Path> points;
    std::ifstream mounts("/proc/self/mounts");
    for (std::string line; std::getline(mounts, line);) {
        std::istringstream fields(line.substr(line.find(' ') + 1));
        std::string escaped;
        fields >> escaped;
        points.emplace_back(unescaped_mount_point(escaped));
    }
    return points;
}

// A file system that is mounted at `place` or below it. A file server's snapshots do not count.
std::optional<Path> mount_within(const Path& place) {
    for (const Path& point : mount_points()) {
        // The table also has mounts that a later one hides.
        if (is_within(point.native(), place.native()) && is_there(point) &&
            std::ranges::none_of(point.lexically_relative(place), [](const Path& name) {
                return is_file_server_entry(name.native());
            })) {
            return point;
        }
    }
    return std::nullopt;
}

}  // namespace

bool is_mount_point(const Path& path) {
    struct statx status {};
    if (::statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &status) != 0) {
        return false;
    }
    if ((status.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) == 0) {  // before Linux 5.8
        return std::ranges::contains(mount_points(), path);
    }
    return (status.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

bool has_marks_of_a_node(const Path& directory) {
    return std::ranges::any_of(marks_of_a_node,
                               [&](const char* name) { return is_there(directory / name); });
}

std::optional<Path> missing_parent(const Path& target) {
    const Path parent = absolute_name(target).parent_path();
    const bool is_only_missing_level = !is_there(parent) && is_there(parent.parent_path());
    return is_only_missing_level ? std::optional(parent) : std::nullopt;
}

bool is_unused_directory(const Path& path) {
    std::error_code error;
    if (!fs::is_directory(fs::symlink_status(path, error))) {
        return false;
    }
    for (fs::directory_iterator entry(path, error), end; !error && entry != end;
         entry.increment(error)) {
        if (!is_file_server_entry(entry->path().filename().native())) {
            return false;
        }
    }
    return !error;
}

Target::Target(const Path& path, const Path& repository)
    : name_(absolute_name(path)), data_directory_(without_links(name_)) {
    throw_if_it_cannot_be_replaced();
    if (is_in_store(repository)) {
        return;
    }
    std::error_code error;
    const Path other = fs::weakly_canonical(repository, error);
    if (is_within(data_directory_.native(), other.native()) ||
        is_within(other.native(), data_directory_.native())) {
        throw Error(ErrorCode::usage,
                    "cannot restore to " + name_.string() + ": it overlaps the repository " +
                        repository.string(),
                    "Choose another target.");
    }
}

void Target::throw_if_it_cannot_be_replaced() const {
    std::error_code error;
    if (fs::is_symlink(fs::symlink_status(data_directory_, error))) {
        throw Error(ErrorCode::usage,
                    "cannot restore to " + name_.string() + ": it is a symbolic link",
                    "Restore to the link's target: " +
                        fs::weakly_canonical(data_directory_, error).string() + ".");
    }
    if (is_mount_point(data_directory_)) {
        throw Error(ErrorCode::usage,
                    "cannot restore to " + name_.string() +
                        ": it is a mount point and cannot be replaced atomically",
                    "Restore to a subdirectory, and point RABBITMQ_MNESIA_DIR to it.");
    }
    for (const Path& replaced :
         {data_directory_, beside(feature_flags_suffix), beside(configuration_suffix)}) {
        if (const auto mount = mount_within(replaced)) {
            throw Error(
                ErrorCode::usage,
                "cannot restore to " + name_.string() + ": " + mount->string() +
                    " is a mount point, and its disk would be moved aside with the old files",
                "Unmount it and restore. Then replace the contents of that disk with the restored "
                "files of the same directory, and mount it again before you start the node.");
        }
    }
}

Path Target::beside(std::string_view suffix) const {
    return data_directory_.string() + std::string(suffix);
}

void Target::throw_if_in_use() const {
    if (const auto evidence = node_that_uses(data_directory_)) {
        throw Error(ErrorCode::failed, "a running node uses " + name_.string() + ": " + *evidence,
                    "Stop that node's service or container first, or choose another target.");
    }
}

std::vector<Path> Target::occupied() const {
    std::vector<Path> found;
    if (is_there(data_directory_) && !is_empty_directory(data_directory_)) {
        found.push_back(data_directory_);
    }
    for (const auto suffix : {feature_flags_suffix, configuration_suffix}) {
        if (is_there(beside(suffix)) && !is_empty_directory(beside(suffix))) {
            found.push_back(beside(suffix));
        }
    }
    return found;
}

void Target::throw_if_occupied() const {
    auto found = occupied();
    std::erase_if(found, is_unused_directory);
    if (!found.empty()) {
        throw Error(ErrorCode::usage,
                    found.front().string() +
                        (found.front() == data_directory_ ? " is not empty" : " already exists"),
                    "Choose another target, or add --force, which moves the existing data aside "
                    "without deleting it.");
    }
}

void Target::throw_unless_replaceable() const {
    if (is_there(data_directory_) && !is_unused_directory(data_directory_) &&
        !has_marks_of_a_node(data_directory_)) {
        throw Error(ErrorCode::usage,
                    name_.string() + " is not empty, and not the data directory of a node",
                    "Specify the data directory itself, such as "
                    "/var/lib/rabbitmq/mnesia/rabbit@HOST, or move the existing files away.");
    }
}

void throw_unless_space(const Path& directory, std::uint64_t bytes, const Path& name) {
    disk_guard().require(posix_file_system(), directory, bytes, "to restore to " + name.string(),
                         "Free space on this file system, or choose a target on another one.");
}

Path name_aside(const Path& path, const std::string& time) {
    const Path first = path.string() + ".before-restore-" + time;
    Path name = first;
    for (int number = 2; is_there(name); ++number) {
        name = first.string() + "." + std::to_string(number);
    }
    return name;
}

Renames::~Renames() {
    for (auto step = done_.rbegin(); step != done_.rend(); ++step) {
        std::error_code ignored;
        fs::rename(step->second, step->first, ignored);
    }
}

void Renames::rename(const Path& from, const Path& to) {
    done_.reserve(done_.size() + 1);
    rename_target(from, to);
    done_.emplace_back(from, to);
}

}  // namespace hot_backup
