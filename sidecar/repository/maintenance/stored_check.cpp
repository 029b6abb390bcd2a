#include "sidecar/repository/maintenance/stored_check.hpp"

#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/encryption/key_ring.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "sidecar/repository/format/names.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

class StoredCheck {
public:
    StoredCheck(FileSystem& file_system, Path repository, const VerifyCallbacks& callbacks)
        : file_system_(file_system), repository_(std::move(repository)), callbacks_(callbacks) {}

    StoredReport run() {
        choose_files();
        for (const std::string& name : names_) {
            try {
                check_file(name);
            } catch (const Error& error) {
                // One that was deleted meanwhile is none.
                if (error.code() != ErrorCode::not_found) {
                    if (!is_damage(error)) {
                        throw;
                    }
                    report_.findings.push_back({name, error.what()});
                }
            }
        }
        const KeyRing ring(file_system_, repository_ / "keys");
        if (!ring.problem().empty()) {
            report_.findings.push_back({"keys", ring.problem()});
        }
        return std::move(report_);
    }

private:
    void choose_files() {
        for (const std::string_view directory : backup_directories) {
            const Path path = repository_ / directory;
            if (!file_system_.status(path)) {
                continue;
            }
            for (const std::string& name : file_system_.list(path)) {
                if (name.ends_with(temporary_suffix)) {
                    continue;
                }
                const auto status = file_system_.status(path / name);
                names_.push_back(std::string(directory) + '/' + name);
                total_ += status ? status->size : 0;
                if (directory == "manifests") {
                    manifests_.push_back(name.substr(0, name.rfind('.')));
                }
            }
        }
        std::erase_if(names_, [&](const std::string& name) {
            return name.starts_with("packs/") &&
                   (manifests_.empty() || id_of_pack(name) > manifests_.back());
        });
    }

    static std::string id_of_pack(const std::string& name) {
        return std::string(backup_of_pack(name.substr(name.find('/') + 1)));
    }

    void check_file(const std::string& name) {
        const auto file = file_system_.open(repository_ / name);
        file->read_from_disk();
        const std::uint64_t size = file->status().size;
        ++report_.files;
        std::string block;
        bool ended = false;
        if (size == 0 && has_end(name)) {
            report_.findings.push_back({name, "it is empty"});
            return;
        }
        for (std::uint64_t offset = 0; offset < size; offset += block.size()) {
            if (callbacks_.interrupt) {
                callbacks_.interrupt();
            }
            block.resize(std::min<std::uint64_t>(block_size, size - offset));
            block.resize(file->read_at(offset, block));
            const auto head = read_block_head(block);
            // Only packs have holes, and never where their header is.
            const bool hole = !head && offset > 0 && name.starts_with("packs/") && is_hole(block);
            if (block.empty() || (!head && !hole) || ended) {
                report_.findings.push_back(
                    {name, "checksum mismatch from offset " + std::to_string(offset)});
                return;
            }
            ended = head && head->last;
            report_.bytes += block.size();
            report_.hole_bytes += hole ? block.size() : 0;
            done_ += block.size();
            if (callbacks_.progress) {
                callbacks_.progress(done_, total_);
            }
        }
        if (!ended && has_end(name) && !is_hole(block)) {
            report_.findings.push_back({name, "it is truncated"});
        }
    }

    // A copy that was cut off leaves packs that do not, and a later one goes on with them.
    bool has_end(const std::string& name) const {
        return !name.starts_with("packs/") ||
               std::ranges::binary_search(manifests_, id_of_pack(name));
    }

    FileSystem& file_system_;
    Path repository_;
    const VerifyCallbacks& callbacks_;
    StoredReport report_;
    std::vector<std::string> names_;
    std::vector<std::string> manifests_;  // the IDs of backups of nodes, in order
    std::uint64_t total_ = 0;
    std::uint64_t done_ = 0;
};

}  // namespace

StoredReport check_stored(FileSystem& file_system, const Path& repository,
                          const VerifyCallbacks& callbacks) {
    return StoredCheck(file_system, repository, callbacks).run();
}

}  // namespace hot_backup
