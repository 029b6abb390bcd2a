#include "sidecar/restore/directory_copy.hpp"

#include "sidecar/rabbitmq/file_rules.hpp"
#include "sidecar/restore/node_repairs.hpp"
#include "sidecar/restore/target.hpp"
#include "sidecar/storage/noatime_read.hpp"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace hot_backup {
namespace {

constexpr std::size_t copy_step = std::size_t{1} << 20U;

class DirectoryCopy {
public:
    DirectoryCopy(const NodeDirectory& original, RepairedDirectory& repaired,
                  const std::string& rabbitmq_version, const Path& target,
                  const RestoreCallbacks& callbacks)
        : original_(original),
          repaired_(repaired),
          target_(target),
          callbacks_(callbacks),
          relocation_(relocation()),
          repairs_(rabbitmq_version, relocation_, callbacks.interrupt) {
        result_.node = original.node;
        result_.rabbitmq_version = rabbitmq_version;
        result_.data_directory = target;
        result_.configuration = configuration_of(original);
    }

    RestoredNode run() {
        make_directory(target_);
        for (const auto& file : repaired_.replaced_files()) {
            write_repaired(file);
        }
        walk_noatime(original_.path, [this](const std::string& path, const struct stat& status) {
            check_interrupt();
            if (!is_in_spool(path) && repaired_.is_unchanged(path)) {
                add(path, status);
            }
        });
        copy_feature_flags();
        copy_identity();
        throw_if_in_use(original_);
        result_.left_out = repairs_.run(target_, target_, original_.node);
        return std::move(result_);
    }

private:
    Relocation relocation() const {
        Relocation relocation;
        relocation.add(original_.path, target_);
        return relocation;
    }

    void check_interrupt() const {
        if (callbacks_.interrupt) {
            callbacks_.interrupt();
        }
    }

    void add(const std::string& path, const struct stat& status) {
        const Path place = target_ / path;
        if (S_ISDIR(status.st_mode)) {
            make_directories(place);
        } else if (S_ISLNK(status.st_mode)) {
            copy_link(path);
        } else if (S_ISREG(status.st_mode)) {
            add_file(path, place);
        }
    }

    void add_file(const std::string& path, const Path& place) {
        const auto rule = rule_for("data/" + path);
        if (rule == CopyRule::left_out) {
            return;
        }
        if (rule == CopyRule::combine_in_flight) {
            // Messages that are on their way from here into the .rdq of the same name: behind those
            // that are there already each of them is found, and none counts twice (NodeRepairs).
            Path store = place;
            store.replace_extension(".rdq");
            repairs_.note("data/" + Path(path).replace_extension(".rdq").string(), store);
            copy_file(original_.path / path, store);
            return;
        }
        copy_file(original_.path / path, place);
        repairs_.note("data/" + path, place);
        ++result_.files;
    }

    static void make_directories(const Path& place) {
        if (!is_there(place)) {
            make_directories(place.parent_path());
            make_directory(place);
        }
    }

    void write_repaired(const DataFile& file) {
        const Path place = target_ / file.path;
        make_directories(place.parent_path());
        const Descriptor copy = open_target(place, O_WRONLY | O_CREAT);
        for (std::uint64_t offset = 0; offset < file.size; offset += copy_step) {
            check_interrupt();
            write_at(copy, repaired_.read(file, offset, copy_step), offset, place);
        }
        repairs_.note("data/" + file.path, place);
        result_.bytes += file.size;
        ++result_.files;
    }

    void copy_link(const std::string& path) const {
        const Path link = original_.path / path;
        const std::string target = std::filesystem::read_symlink(link);
        const auto moved = relocation_.moved_link(target, target_ / path, target_);
        if (!moved) {
            throw Error(
                ErrorCode::failed,
                link.string() + " is a symbolic link to " + target + ", outside the directory",
                "Copy the directory with `cp -a`, replace the link with its target, and specify "
                "the copy.");
        }
        make_link(target_ / path, *moved);
    }

    void copy_file(const Path& from, const Path& to) {
        const Descriptor source = open_noatime(from);
        const Descriptor copy = open_target(to, O_WRONLY | O_CREAT);
        struct stat before {};
        struct stat there {};
        ::fstat(source.number(), &before);
        ::fstat(copy.number(), &there);
        if (there.st_size > 0 || ::ioctl(copy.number(), FICLONE, source.number()) != 0) {
            copy_bytes(source, from, copy, to, static_cast<std::uint64_t>(there.st_size));
        } else {
            result_.bytes += static_cast<std::uint64_t>(before.st_size);
        }
        struct stat after {};
        ::fstat(source.number(), &after);
        if (before.st_size != after.st_size || before.st_mtim.tv_sec != after.st_mtim.tv_sec ||
            before.st_mtim.tv_nsec != after.st_mtim.tv_nsec) {
            throw Error(ErrorCode::failed, "another process is writing to " + from.string(),
                        "A node on another host may be using this directory. Stop it first.");
        }
    }

    // To behind what is in the copy already.
    void copy_bytes(const Descriptor& source, const Path& from, const Descriptor& copy,
                    const Path& to, std::uint64_t behind) {
        std::string block(copy_step, '\0');
        for (std::uint64_t offset = 0;;) {
            const auto got = retry([&] {
                return ::pread(source.number(), block.data(), block.size(),
                               static_cast<off_t>(offset));
            });
            if (got < 0) {
                throw target_error(errno, "read", from);
            }
            if (got == 0) {
                return;
            }
            write_at(copy, std::string_view(block).substr(0, static_cast<std::size_t>(got)),
                     behind + offset, to);
            offset += static_cast<std::uint64_t>(got);
            result_.bytes += static_cast<std::uint64_t>(got);
            check_interrupt();
            if (callbacks_.progress) {
                callbacks_.progress(result_.bytes, original_.bytes);
            }
        }
    }

    void copy_feature_flags() {
        result_.feature_flags = target_.string() + std::string(feature_flags_suffix);
        if (original_.feature_flags) {
            copy_file(*original_.feature_flags, *result_.feature_flags);
        }
    }

    void copy_identity() {
        const Path file = original_.path.string() + std::string(identity_suffix);
        if (is_there(file)) {
            copy_file(file, target_.string() + std::string(identity_suffix));
        }
    }

    const NodeDirectory& original_;
    RepairedDirectory& repaired_;
    const Path& target_;
    const RestoreCallbacks& callbacks_;
    const Relocation relocation_;
    NodeRepairs repairs_;
    RestoredNode result_;
};

}  // namespace

RestoredNode copy_node_directory(const NodeDirectory& original, RepairedDirectory& repaired,
                                 const std::string& rabbitmq_version, const Path& target,
                                 const RestoreCallbacks& callbacks) {
    return DirectoryCopy(original, repaired, rabbitmq_version, target, callbacks).run();
}

}  // namespace hot_backup
