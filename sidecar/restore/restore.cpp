#include "sidecar/restore/restore.hpp"

#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/restore/configuration_copies.hpp"
#include "sidecar/restore/content_writer.hpp"
#include "sidecar/restore/layout.hpp"
#include "sidecar/restore/node_repairs.hpp"
#include "sidecar/restore/running_node.hpp"
#include "sidecar/restore/salvage.hpp"
#include "sidecar/restore/staging.hpp"
#include "sidecar/restore/startup_check.hpp"
#include "sidecar/storage/file_server.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>

namespace hot_backup {
namespace {

class Restore {
public:
    Restore(const Repository& repository, const std::string& backup_id,
            const RestoreOptions& options, const RestoreCallbacks& callbacks, const Target& target,
            const Layout& layout)
        : repository_(repository),
          backup_id_(backup_id),
          options_(options),
          callbacks_(callbacks),
          target_(target),
          layout_(layout),
          ownership_(options.owner, target),
          relocation_(layout.relocation(target.name())),
          repairs_(layout.summary().rabbitmq_version, relocation_, callbacks.interrupt),
          staging_(target),
          disks_(layout, target, options.single_directory || options.renaming) {}

    RestoredNode run() {
        refuse_if_occupied();
        disks_.throw_unless_fits();
        disks_.stage(staging_.data(), ownership_);
        write_files();
        result_.left_out = repairs_.run(staging_.data(), target_.name(), layout_.summary().node);
        write_origin();
        make_links();
        recover_classic_queues();
        finish_directories();
        rename_node();
        add_files();
        finish_disks();
        if (options_.durable) {
            staging_.sync();
        }
        check_interrupt();
        describe();
        // It took a while.
        target_.throw_if_in_use();
        refuse_if_occupied();
        warn_of_uninspectable_machines();
        result_.moved_aside = staging_.publish(options_.durable, disks_, ownership_);
        note_inner_directories();
        return std::move(result_);
    }

private:
    struct Directory {
        Path path;
        mode_t mode = 0;
    };
    struct Link {
        std::string path;  // within the backup
        Path place;
        std::string target;  // as the node had it
    };

    void refuse_if_occupied() const {
        if (options_.force) {
            target_.throw_unless_replaceable();
        } else {
            target_.throw_if_occupied();
        }
        disks_.throw_unless_available(options_.force);
    }

    // Not an error: they may well be other nodes.
    void warn_of_uninspectable_machines() {
        if (!has_marks_of_a_node(target_.data_directory())) {
            return;
        }
        for (const pid_t pid : uninspectable_machines(target_.data_directory())) {
            result_.warnings.push_back(
                "cannot determine whether the Erlang VM with process ID " + std::to_string(pid) +
                " uses the replaced directory. If it is this node, stop it now and restore again: "
                "it loses the messages that it accepts");
        }
    }

    void check_interrupt() const {
        if (callbacks_.interrupt) {
            callbacks_.interrupt();
        }
    }

    void show_progress(std::uint64_t done) const {
        if (callbacks_.progress) {
            callbacks_.progress(std::min(done, layout_.bytes()), layout_.bytes());
        }
    }

    void write_files() {
        show_progress(0);
        ContentWriter writer(repository_, backup_id_, ownership_,
                             {.salvage = options_.salvage, .write_through = options_.durable},
                             [this](std::uint64_t done) {
                                 check_interrupt();
                                 show_progress(done);
                             });
        ManifestReader manifest = repository_.read_manifest(backup_id_);
        std::vector<FileEntry> configuration;
        while (const auto entry = manifest.next_file()) {
            if (const auto place = staged(layout_.place_of(entry->path))) {
                write(*entry, *place, writer);
            }
            if (entry->kind == "configuration") {
                configuration.push_back(*entry);
            }
        }
        const auto copies = configuration_copies(configuration);
        for (const auto& [relative, entry] : copies) {
            const Path place = staging_.configuration() / relative;
            add_directories_of_configuration(place.parent_path());
            writer.add(entry, place);
        }
        writer.finish();
        for (const auto& entry : configuration) {
            restore_modification_time(entry,
                                      staging_.configuration() / layout_.place_of(entry.path).path);
        }
        for (const auto& [relative, entry] : copies) {
            restore_modification_time(entry, staging_.configuration() / relative);
        }
        result_.lost = give_up(writer.damaged());
    }

    // The plugin may need it to recognize outdated definitions. Not every file system allows it.
    static void restore_modification_time(const FileEntry& entry, const Path& place) {
        if (entry.origin && entry.origin->mtime != Timestamp()) {
            const auto seconds = std::chrono::floor<std::chrono::seconds>(entry.origin->mtime);
            const timespec modified{seconds.time_since_epoch().count(), 0};
            const std::array times{modified, modified};
            ::utimensat(AT_FDCWD, place.c_str(), times.data(), AT_SYMLINK_NOFOLLOW);
        }
    }

    // Where a part of the node is until it gets its name; nothing when it gets none.
    std::optional<Path> staged(const Layout::Place& place) const {
        const auto within = [&](const Path& part) {
            return place.path.empty() ? part : part / place.path;
        };
        switch (place.part) {
            case Layout::Part::data:
                return within(staging_.data());
            case Layout::Part::feature_flags:
                return staging_.feature_flags();
            case Layout::Part::configuration:
                return within(staging_.configuration());
            default:
                return std::nullopt;
        }
    }

    bool is_marker(const Path& place, std::string_view name) const {
        return std::ranges::any_of(data_file_paths(name), [&](const std::string& path) {
            return place == staging_.data() / path;
        });
    }

    void write(const FileEntry& entry, const Path& place, ContentWriter& writer) {
        if (is_marker(place, origin_file) || is_marker(place, restored_identity_file)) {
            return;  // of an earlier restore
        }
        if (place == staging_.data() / entry.path && disks_.has(entry.path)) {
            return;  // the disk's directory keeps its owner and mode
        }
        if (entry.kind == "directory") {
            add_directory(place, entry.origin ? entry.origin->mode : 0700);
        } else if (entry.kind == "symlink") {
            links_.push_back({entry.path, place, entry.target});
        } else {
            if (entry.kind == "configuration") {
                add_directories_of_configuration(place.parent_path());
            }
            writer.add(entry, place);
            note_file(entry, place);
        }
    }

    // Their modes come last: that of one may forbid to make files in it.
    void add_directory(const Path& place, mode_t mode) {
        if (place != staging_.data()) {
            make_directory(place);
        }
        directories_.push_back({place, mode});
    }

    // A backup has no entries for these.
    void add_directories_of_configuration(const Path& place) {
        if (!is_there(place)) {
            if (place != staging_.configuration()) {
                add_directories_of_configuration(place.parent_path());
            }
            add_directory(place, 0750);
        }
    }

    void note_file(const FileEntry& entry, const Path& place) {
        ++result_.files;
        result_.bytes += entry.size;
        repairs_.note(entry.path, place);
    }

    void write_origin() {
        const Summary& summary = layout_.summary();
        const Path directory = staging_.data() / data_files_directory;
        if (!is_there(directory)) {
            add_directory(directory, 0700);
        }
        write_marker(directory / origin_file,
                     summary.part ? summary.part->cluster_backup : backup_id_);
        // Even an empty one makes the plugin start a new timeline.
        write_marker(directory / restored_identity_file, summary.identity.id);
    }

    void write_marker(const Path& place, std::string_view content) const {
        const Descriptor file = open_target(place, O_WRONLY | O_CREAT | O_EXCL);
        write_at(file, content, 0, place);
        ownership_.give(file, place);
    }

    // When all files are there: none is written through a link.
    void make_links() {
        for (const Link& link : links_) {
            check_interrupt();
            if (!is_there(link.place.parent_path())) {
                continue;  // given up
            }
            const auto target =
                relocation_.moved_link(link.target, final_place(link.place), target_.name());
            if (target) {
                make_link(link.place, *target);
                ownership_.give(link.place);
            } else {
                give_up_link(link);
            }
        }
    }

    void give_up_link(const Link& link) {
        const std::string reason =
            "a symbolic link to " + link.target + ", outside the restored directory";
        if (!options_.salvage) {
            throw Error(
                ErrorCode::failed,
                "cannot restore " + final_place(link.place).string() + ": it is " + reason,
                "The link's target is not in the backup, and the original node may be using it. "
                "Add --salvage to skip the link, then create what the node needs at that path.");
        }
        result_.lost.push_back({link.path, reason});
    }

    void recover_classic_queues() {
        if (!options_.crash_recovery && result_.lost.empty()) {
            result_.clean_start =
                prepare_clean_start(staging_.data(), layout_.summary().rabbitmq_version,
                                    {.created = [this](const Path& file) { ownership_.give(file); },
                                     .interrupt = [this] { check_interrupt(); }});
        }
    }

    Path final_place(const Path& staged) const {
        return target_.name() / staged.lexically_relative(staging_.data());
    }

    // What is deepest first.
    void finish_directories() {
        for (auto directory = directories_.rbegin(); directory != directories_.rend();
             ++directory) {
            if (!is_there(directory->path)) {
                continue;  // given up
            }
            ownership_.give(directory->path);
            if (::chmod(directory->path.c_str(), directory->mode) < 0 &&
                !is_attribute_refused(errno)) {
                throw target_error(errno, "set the permissions of", directory->path);
            }
        }
    }

    void rename_node() const {
        if (!options_.renaming) {
            return;
        }
        options_.renaming->rewrite(staging_.data());
        for (const auto& entry : std::filesystem::recursive_directory_iterator(staging_.data())) {
            ownership_.give(entry.path());
        }
    }

    void add_files() const {
        if (options_.add_files) {
            options_.add_files(staging_.data(),
                               [this](const Path& path) { ownership_.give(path); });
        }
    }

    void finish_disks() {
        for (const Path& path :
             disks_.finish(staging_.data(), staging_.feature_flags(), ownership_)) {
            result_.warnings.push_back(
                path.string() +
                " is in the backup, but was not restored because it is not this node's data. A "
                "restore to another directory includes it");
        }
    }

    // A directory that was configured within the data directory has moved with it.
    void note_inner_directories() {
        const auto known = result_.parts_with_settings();
        for (const auto& [role, path] : backed_up_storage(result_)) {
            const Path moved = relocation_.moved(path);
            if (!std::ranges::contains(known, role, &MovedPart::role) &&
                is_within(moved.native(), target_.name().native())) {
                std::error_code error;
                const bool stays = std::filesystem::equivalent(path, moved, error);
                (stays ? result_.separate_parts : result_.moved_parts)
                    .push_back({role, path, stays ? path : moved});
            }
        }
    }

    void describe() {
        const Summary& summary = layout_.summary();
        result_.node = options_.renaming ? options_.renaming->node : summary.node;
        result_.rabbitmq_version = summary.rabbitmq_version;
        result_.data_directory = target_.name();
        result_.owner_refused = ownership_.was_refused();
        result_.original_data_directory = summary.data_dir;
        result_.moved_parts = layout_.moved_parts(target_.name());
        if (is_there(staging_.feature_flags())) {
            result_.feature_flags = target_.name().string() + std::string(feature_flags_suffix);
        }
        result_.separate_parts = disks_.parts();
        std::erase_if(result_.moved_parts,
                      [&](const MovedPart& part) { return disks_.has(part.role); });
        const auto flags = std::ranges::find(disks_.parts(), "feature_flags", &MovedPart::role);
        if (flags != disks_.parts().end()) {
            result_.feature_flags = flags->to;
        }
        if (auto warning = plugins_warning(summary.plugins)) {
            result_.warnings.push_back(std::move(*warning));
        }
        if (is_there(staging_.configuration())) {
            result_.configuration = target_.name().string() + std::string(configuration_suffix);
        }
    }

    const Repository& repository_;
    const std::string& backup_id_;
    const RestoreOptions& options_;
    const RestoreCallbacks& callbacks_;
    const Target& target_;
    const Layout& layout_;
    const Ownership ownership_;
    const Relocation relocation_;
    NodeRepairs repairs_;
    Staging staging_;
    SeparateDisks disks_;  // cleans up while staging_ still holds the lock
    RestoredNode result_;
    std::vector<Directory> directories_;  // parents come first
    std::vector<Link> links_;
};

}  // namespace

std::vector<MovedPart> RestoredNode::parts_with_settings() const {
    auto parts = moved_parts;
    parts.append_range(separate_parts);
    return parts;
}

RestoredNode restore_node(const Repository& repository, const std::string& backup_id,
                          const RestoreOptions& options, const RestoreCallbacks& callbacks) {
    const Layout layout(repository, backup_id);
    const Target target(options.target, repository.directory());
    target.throw_if_in_use();
    return Restore(repository, backup_id, options, callbacks, target, layout).run();
}

}  // namespace hot_backup
