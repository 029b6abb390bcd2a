#include "sidecar/capture/watched_tree.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/storage/file_server.hpp"

#include <algorithm>
#include <cerrno>

namespace hot_backup {
namespace {

// For people, who shall see which bytes a name has that no text has.
std::string printable(std::string_view name) {
    std::string text;
    for (const char character : name) {
        const auto byte = static_cast<unsigned char>(character);
        if (byte >= 0x20 && byte < 0x7f) {
            text += character;
        } else {
            text += "\\x" + to_hex({&character, 1});
        }
    }
    return text;
}

// The directory's path, with this name for its root.
std::string below(const std::string& root, const Directory& directory) {
    const auto rest = std::string_view(directory.path).substr(directory.root->resolved.size());
    return rest.empty() ? root : path_in(root, rest.substr(1));
}

std::string image_path(const Directory& directory, std::string_view name) {
    std::string path = path_in(WatchedTree::image_path_of(directory), name);
    if (!is_path_in_backup(path)) {
        throw Error(ErrorCode::failed,
                    "cannot back up " + printable(directory.path + "/" + std::string(name)) +
                        ": its name is not UTF-8",
                    "RabbitMQ does not create such files. Move it out of the node's directories.");
    }
    return path;
}

}  // namespace

WatchedTree::WatchedTree(const std::vector<CaptureRoot>& roots, const CopyOptions& options)
    : earlier_(options.earlier),
      inotify_(options.use_inotify),
      watch_limit_(options.watch_limit),
      poll_(options.poll),
      poll_interval_(options.poll_interval) {
    for (const CaptureRoot& root : roots) {
        if (auto resolved = resolve(root.path.string())) {
            roots_named_.push_back({root.name, root.path.string(), std::move(*resolved)});
        }
    }
    drop_inner_roots();
    const Walk walk(*this);
    for (const Root& root : roots_named_) {
        auto directory = make_directory(root, nullptr, root.resolved);
        if (!open_directory(*directory)) {
            throw_read_error("list", root.path, ENOTDIR);
        }
        roots_.push_back(std::move(directory));
    }
    compare_with_earlier();
    // What comes from here on is new, or has just been moved.
    earlier_ = {};
}

WatchedTree::~WatchedTree() = default;

void WatchedTree::drop_inner_roots() {
    std::vector<Root> outer;
    for (const Root& root : roots_named_) {
        const bool inner =
            std::any_of(roots_named_.begin(), roots_named_.end(), [&](const Root& other) {
                return &other != &root && is_within(root.resolved, other.resolved) &&
                       (root.resolved != other.resolved || &other < &root);
            });
        if (!inner) {
            outer.push_back(root);
        }
    }
    roots_named_ = std::move(outer);
}

// Names.

std::string path_in(std::string_view directory, std::string_view name) {
    std::string path;
    path.reserve(directory.size() + 1 + name.size());
    path.append(directory).append(1, '/').append(name);
    return path;
}

std::string WatchedTree::path_of(const NodeFile& file) {
    return path_in(file.directory->path, file.name);
}

std::string WatchedTree::image_path_of(const Directory& directory) {
    return below(directory.root->name, directory);
}

std::string WatchedTree::origin_of(const Directory& directory) {
    return below(directory.root->path, directory);
}

CopyTask WatchedTree::task_for(const NodeFile& file) {
    CopyTask task{path_of(file), file.rule, false, file.copy};
    if (file.rule == CopyRule::message_store) {
        task.highest = message_store_number(file.name) == *file.directory->store_numbers.rbegin();
    }
    return task;
}

std::optional<std::string> WatchedTree::combine_in_flight() const {
    for (const NodeFile* file : combining_) {
        // That it is gone may be among the reports that were lost.
        if (std::string path = path_of(*file); status_of(path)) {
            return path;
        }
    }
    return {};
}

// What the kernel reports.

void WatchedTree::drain() {
    if (walking_) {
        inotify_.keep();
        return;
    }
    lose_events_on_failure(
        [this] { inotify_.drain([this](const inotify_event& event) { handle(event); }); });
}

void WatchedTree::handle(const inotify_event& event) {
    if ((event.mask & IN_Q_OVERFLOW) != 0) {
        events_lost_ = true;
        return;
    }
    const auto found = watches_.find(event.wd);
    if (found == watches_.end()) {
        return;  // It is from before the directory was let go.
    }
    Directory& directory = *found->second;
    if ((event.mask & (IN_DELETE_SELF | IN_MOVE_SELF)) != 0) {
        throw_root_lost(directory);
    }
    if ((event.mask & IN_IGNORED) != 0) {
        // The kernel has dropped the watch, because the directory is gone, or its file system. If
        // nothing else says so, the comparison of unwatched directories does.
        set_watch(directory, Inotify::none);
        return;
    }
    if ((event.mask & IN_MODIFY) ==
        0) {  // What is written to a file does not change its directory.
        touched_.insert(&directory);
    }
    if (event.len > 0 && !is_file_server_entry(event.name)) {
        handle_name(directory, event.name, event.mask);
    }
}

void WatchedTree::handle_name(Directory& directory, std::string_view name, std::uint32_t mask) {
    if ((mask & (IN_MODIFY | IN_ATTRIB)) != 0) {
        if (const auto file = directory.files.find(name); file != directory.files.end()) {
            mark(file->second);
            return;
        }
        if (const auto child = directory.directories.find(name);
            child != directory.directories.end()) {
            touched_.insert(child->second.get());
            return;
        }
    }
    // That a name was deleted or moved away does not say that it is free: when two names are
    // exchanged, it is reported after what came in its place. Whatever has it now is another file,
    // even where an inode number that is given again makes it look like the one before.
    const std::string kept(name);
    forget(directory, kept);
    look(directory, kept, {});
}

void WatchedTree::throw_root_lost(const Directory& root) {
    throw Error(ErrorCode::failed,
                "the directory " + root.path + " was removed or replaced while it was copied",
                "Retry the backup when the node's directories are in place.");
}

// What is there.

void WatchedTree::look(Directory& directory, const std::string& name,
                       std::optional<NodeFileKind> kind) {
    if (!kind) {
        const auto status = status_of(path_in(directory.path, name));
        if (!status) {
            forget(directory, name);
            return;
        }
        kind = status->kind;
    }
    if (kind != NodeFileKind::file) {
        forget(directory, name);
    }
    switch (*kind) {
        case NodeFileKind::file:
            forget_all_but_file(directory, name);
            add_file(directory, name);
            break;
        case NodeFileKind::directory:
            add_directory(directory, name);
            break;
        case NodeFileKind::symlink:
            add_link(directory, name);
            break;
        case NodeFileKind::other:
            throw Error(
                ErrorCode::failed,
                "cannot back up " + printable(path_in(directory.path, name)) +
                    ": it is not a regular file, a directory or a symbolic link",
                "RabbitMQ does not create such files. Move it out of the node's directories.");
    }
}

std::unique_ptr<Directory> WatchedTree::make_directory(const Root& root, Directory* parent,
                                                       std::string path) {
    auto directory = std::make_unique<Directory>();
    directory->root = &root;
    directory->parent = parent;
    directory->path = std::move(path);
    ++directories_;
    return directory;
}

bool WatchedTree::open_directory(Directory& directory) {
    set_watch(directory, watch(directory));
    auto listing = list_directory(directory.path);
    if (!listing) {
        return false;
    }
    directory.status = listing->status;
    if (auto descriptor = std::move(listing->descriptor); earlier_.find) {
        directory.descriptor = std::move(descriptor);
    }
    // The order of all that is done with them later: memory is then read as it lies.
    std::ranges::sort(listing->names, {}, &ListedName::name);
    for (const ListedName& listed : listing->names) {
        step();
        look(directory, listed.name, listed.kind);
    }
    directory.descriptor = {};
    return true;
}

void WatchedTree::add_directory(Directory& parent, const std::string& name) {
    if (is_in_spool(name)) {
        return;
    }
    image_path(parent, name);
    Directory& directory =
        *parent.directories
             .emplace(name, make_directory(*parent.root, &parent, path_in(parent.path, name)))
             .first->second;
    if (!open_directory(directory)) {
        forget(parent, name);
    }
}

void WatchedTree::add_file(Directory& directory, const std::string& name) {
    const auto known = directory.files.find(name);
    if (known != directory.files.end()) {
        mark(known->second);
        return;
    }
    std::string path = image_path(directory, name);
    const CopyRule rule = rule_for(path);
    if (rule == CopyRule::left_out) {
        return;
    }
    const auto file = std::make_shared<NodeFile>();
    file->directory = &directory;
    file->name = name;
    file->rule = rule;
    directory.files.emplace(file->name, file);
    if (rule == CopyRule::message_store) {
        directory.store_numbers.insert(*message_store_number(name));
    }
    if (rule == CopyRule::combine_in_flight) {
        combining_.insert(file.get());
    }
    if (earlier_.find && rule != CopyRule::combine_in_flight) {
        const std::int64_t read_at_ns = wall_clock_ns();
        const std::string place = path_of(*file);
        const auto status = status_in(directory.descriptor, place);
        // Or it is gone again, and that will be reported.
        if (status && status->kind == NodeFileKind::file) {
            const bool trusted =
                earlier_.trusted && is_known_kind(path) && local_.has(*status, place);
            seen_.push_back({file, std::move(path), {rule, *status, read_at_ns, trusted}});
            return;
        }
    }
    mark(file);
}

void WatchedTree::compare_with_earlier() {
    while (earlier_.is_ready && !earlier_.is_ready()) {
        step();
    }
    for (; !seen_.empty(); seen_.pop_front()) {
        step();
        if (!take_over(seen_.front())) {
            mark(seen_.front().file);
        }
    }
}

bool WatchedTree::take_over(const SeenFile& seen) {
    const FileEntry* earlier = earlier_.find(seen.image_path);
    if (earlier == nullptr || earlier->kind != "data") {
        return false;
    }
    const auto copy = parent_copy(*earlier, seen.now);
    if (copy->up_to_date && earlier_.is_doubted && earlier_.is_doubted(seen.image_path)) {
        copy->up_to_date = copy->extendable = false;
        copy->doubted = true;
    }
    seen.file->copy = copy;
    if (!copy->up_to_date) {
        return false;
    }
    if (seen.file->may_change_unseen(seen.now.status)) {
        note_names(seen.now.status);
    }
    ++unchanged_files_;
    return true;
}

void WatchedTree::add_link(Directory& directory, const std::string& name) {
    image_path(directory, name);
    const std::string path = path_in(directory.path, name);
    const auto status = status_of(path);
    auto target = read_link(path);
    if (!status || !target) {
        return;  // It is gone again, and that will be reported.
    }
    const auto resolved = resolve(path);
    if (resolved && std::none_of(roots_named_.begin(), roots_named_.end(), [&](const Root& root) {
            return is_within(*resolved, root.resolved);
        })) {
        throw Error(ErrorCode::failed,
                    "the symbolic link " + printable(path) + " points to " + printable(*resolved) +
                        ", which is outside the node's directories",
                    "The link's target would be missing from the backup. Move it into the data "
                    "directory, or configure it as one of the node's directories.");
    }
    directory.links.emplace(name, SymbolicLink{*status, std::move(*target)});
}

// What is not there any more.

void WatchedTree::forget(Directory& directory, std::string_view name) {
    if (const auto file = directory.files.find(name); file != directory.files.end()) {
        if (file->second->rule == CopyRule::message_store) {
            directory.store_numbers.erase(
                directory.store_numbers.find(*message_store_number(name)));
        }
        let_go(*file->second);
        directory.files.erase(file);
    }
    forget_all_but_file(directory, name);
}

void WatchedTree::forget_all_but_file(Directory& directory, std::string_view name) {
    if (const auto child = directory.directories.find(name); child != directory.directories.end()) {
        let_go(*child->second);
        directory.directories.erase(child);
    }
    if (const auto link = directory.links.find(name); link != directory.links.end()) {
        directory.links.erase(link);
    }
}

void WatchedTree::forget(const NodeFilePtr& file) {
    if (file->directory != nullptr) {
        forget(*file->directory, std::string(file->name));
    }
}

void WatchedTree::let_go(NodeFile& file) noexcept {
    combining_.erase(&file);
    file.directory = nullptr;
    dirty_.lost(file);
}

void WatchedTree::let_go(Directory& directory) noexcept {
    for (const auto& [name, file] : directory.files) {
        let_go(*file);
    }
    for (const auto& [name, child] : directory.directories) {
        let_go(*child);
    }
    if (directory.watch != Inotify::none) {
        inotify_.unwatch(directory.watch);
        set_watch(directory, Inotify::none);
    }
    touched_.erase(&directory);
    --directories_;
}

// Watches.

int WatchedTree::watch(const Directory& directory) {
    if (directory.watch == Inotify::none && watches_.size() >= watch_limit_) {
        return Inotify::none;
    }
    // Nobody above a root reports that it goes.
    return inotify_.watch(directory.path,
                          directory.parent == nullptr ? IN_DELETE_SELF | IN_MOVE_SELF : 0U);
}

void WatchedTree::set_watch(Directory& directory, int watch) {
    if (directory.watch == watch) {
        return;
    }
    if (directory.watch != Inotify::none) {
        watches_.erase(directory.watch);
    }
    directory.watch = watch;
    if (watch == Inotify::none) {
        return;
    }
    Directory*& holder = watches_[watch];
    if (holder != nullptr) {
        // The directory was moved here from a place that it is still known by: that place is
        // compared from now on, until it is reported to be gone.
        holder->watch = Inotify::none;
    }
    holder = &directory;
}

// Marks.

void WatchedTree::mark(const NodeFilePtr& file) {
    if (file->rule != CopyRule::combine_in_flight) {
        dirty_.mark(file);
    }
}

}  // namespace hot_backup
