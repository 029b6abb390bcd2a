#include "sidecar/repository/copy/archive.hpp"

#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/tar.hpp"
#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/format/byte_ranges.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

constexpr std::size_t archive_buffer_size = std::size_t{1} << 20;
// A mark that goes along has at most a log's two hundred lines; what is longer is none.
constexpr std::size_t max_annotation_size = std::size_t{1} << 20;

// Makes few pieces of many small ones.
class Gatherer {
public:
    explicit Gatherer(const Archive::Sink& sink) : sink_(sink) {}

    void take(std::string_view bytes) {
        if (buffer_.size() + bytes.size() > archive_buffer_size) {
            flush();
        }
        if (bytes.size() < archive_buffer_size) {
            buffer_ += bytes;
        } else {
            sink_(bytes);
        }
    }
    void flush() {
        if (!buffer_.empty()) {
            sink_(buffer_);
            buffer_.clear();
        }
    }

private:
    const Archive::Sink& sink_;
    std::string buffer_;
};

Error damaged(const Path& path, const std::string& reason) {
    return {ErrorCode::damaged, path.string() + " is corrupt: " + reason,
            "Run `verify` to list all corruption, and use another backup."};
}

}  // namespace

Archive::Archive(const Repository& repository, const std::string& backup_id)
    : repository_(repository), backup_id_(backup_id), name_("rabbitmq-hot-backup-" + backup_id) {
    choose_manifests();
    for (const std::string& manifest_id : manifests_) {
        read_manifest(manifest_id);
    }
    measure_packs();
    bytes_ = tar_end().size();
    add("", 0, {});
    add_packs();
    add_annotations();
    add_manifests();
    add_keys();
    // Last, as in a repository: what was unpacked of half an archive is none.
    add_text("repository.json", repository_description({}, repository_.master_keys() != nullptr));
}

void Archive::choose_manifests() {
    if (!repository_.has_cluster(backup_id_)) {
        manifests_ = {backup_id_};
        const auto whole = repository_.cluster_of(backup_id_);
        if (whole && repository_.has_cluster(*whole)) {
            cluster_id_ = *whole;
        }
        return;
    }
    cluster_id_ = backup_id_;
    for (const ClusterPart& part : repository_.read_cluster(cluster_id_).parts) {
        if (!repository_.has_part(part)) {
            throw Error(ErrorCode::not_found,
                        "the part of " + part.node + ", " + part.backup +
                            ", is not in repository " + repository_.directory().string(),
                        "Archive each part by its own ID, from the repository that contains it. "
                        "This part was created in " +
                            part.path + " on host " + part.host + '.');
        }
        manifests_.push_back(part.backup);
    }
    std::sort(manifests_.begin(), manifests_.end());
}

void Archive::read_manifest(const std::string& manifest_id) {
    ManifestReader manifest = repository_.read_manifest(manifest_id);
    mtime_ = manifest.summary().finished;
    for (const PackSize& pack : manifest.summary().packs) {
        packs_[pack.name].bytes = pack.bytes;
        pieces_.try_emplace(pack.name);
    }
    add_pieces(manifest, pieces_);
    for (const auto& [name, pieces] : pieces_) {
        packs_.try_emplace(name);
    }
}

void Archive::measure_packs() {
    for (auto& [name, pack] : packs_) {
        const auto size = original_size(name);
        // The length of an earlier backup's pack is not in this manifest.
        if (pack.bytes != 0 && pack.bytes != size) {
            throw damaged(repository_.pack_path(name), "it has " + std::to_string(size) +
                                                           " bytes instead of " +
                                                           std::to_string(pack.bytes));
        }
        pack.bytes = size;
        cut_down(pack, pieces_.at(name));
    }
}

std::uint64_t Archive::original_size(const std::string& pack_name) const {
    try {
        return repository_.open_pack(pack_name).size();
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
    }
    if (!repository_.has_backup(backup_id_)) {
        throw repository_.deleted_error(backup_id_, "read");
    }
    throw damaged(repository_.pack_path(pack_name), "it is missing");
}

void Archive::cut_down(Pack& pack, const std::vector<Piece>& pieces) {
    std::vector<ByteRange> ranges;
    for (const Piece& piece : pieces) {
        ranges.push_back({piece.offset, piece.size});
    }
    ranges = joined(std::move(ranges));
    if (ranges.empty()) {
        ranges.push_back({pack_header_size, 0});  // a table without any would be none
    }
    if (ranges == std::vector{ByteRange{pack_header_size, pack.bytes - pack_header_size}}) {
        return;
    }
    const auto original_size = pack.bytes;
    pack.bytes = pack_header_size + PackTable::text_size(ranges.size());
    for (const ByteRange& range : ranges) {
        pack.bytes += range.size;
    }
    pack.table.emplace(std::move(ranges), original_size);
}

void Archive::add(std::string path, std::uint64_t size,
                  std::function<void(const Sink&)> write_content) {
    Member member{name_ + '/' + std::move(path), size, std::move(write_content)};
    bytes_ += tar_header({member.path, size, mtime_}).size() + size + tar_padding(size);
    members_.push_back(std::move(member));
}

// Of a backup: encrypted where the repository is.
void Archive::add_content(std::string path, std::uint64_t size,
                          std::function<void(const Sink&)> write_content) {
    const auto& masters = repository_.master_keys();
    if (!masters) {
        add(std::move(path), size, std::move(write_content));
        return;
    }
    add(std::move(path), stored_size(size),
        [masters, size, write = std::move(write_content)](const Sink& sink) {
            BlockStream blocks(*masters, size, sink);
            write([&](std::string_view bytes) { blocks.take(bytes); });
        });
}

void Archive::add_text(std::string path, std::string text) {
    const auto size = text.size();
    add(std::move(path), size, [text = std::move(text)](const Sink& sink) { sink(text); });
}

void Archive::add_packs() {
    add("packs/", 0, {});
    for (const auto& [name, pack] : packs_) {
        add_content(
            "packs/" + repository_.pack_path(name).filename().string(), pack.bytes,
            [this, &name = name, &pack = pack](const Sink& sink) { write_pack(name, pack, sink); });
    }
}

void Archive::add_annotations() {
    std::map<std::string, std::string> annotations;
    for (const std::string& name : list_annotations(repository_, backup_id_)) {
        // What was found of the files here says nothing of those that will be unpacked.
        if (!name.ends_with(".protected") && !name.ends_with(".log") && !name.ends_with(".tags")) {
            continue;
        }
        try {
            const auto file = repository_.file_system().open(repository_.annotations() / name);
            std::string text(std::min<std::uint64_t>(file->status().size, max_annotation_size),
                             '\0');
            text.resize(file->read_at(0, text));
            annotations.emplace(name, std::move(text));
        } catch (const Error&) {
            // Removed meanwhile, or unreadable: the backup is worth having without it.
        }
    }
    if (annotations.empty()) {
        return;
    }
    add("marks/", 0, {});
    for (auto& [name, text] : annotations) {
        const auto size = text.size();
        add_content("marks/" + name, size,
                    [text = std::move(text)](const Sink& sink) { sink(text); });
    }
}

void Archive::add_manifests() {
    const auto add_sealed = [&](const char* directory, const Path& path) {
        const auto status = repository_.file_system().status(path);
        if (!status) {
            throw repository_.deleted_error(backup_id_, "read");
        }
        add_content(directory + path.filename().string(), status->size,
                    [this, path, size = status->size](const Sink& sink) {
                        write_sealed(path, size, sink);
                    });
    };
    add("manifests/", 0, {});
    for (const std::string& manifest_id : manifests_) {
        add_sealed("manifests/", repository_.manifest_path(manifest_id));
    }
    if (!cluster_id_.empty()) {
        add("clusters/", 0, {});
        add_sealed("clusters/", repository_.cluster_path(cluster_id_));
    }
}

// The keys that open the repository open it, too.
void Archive::add_keys() {
    if (!repository_.master_keys()) {
        return;
    }
    add("keys/", 0, {});
    for (const std::string& name : repository_.file_system().list(repository_.keys())) {
        const auto file = repository_.file_system().open(repository_.keys() / name);
        std::string text(file->status().size, '\0');
        text.resize(file->read_at(0, text));
        add_text("keys/" + name, std::move(text));
    }
}

void Archive::write(const Sink& sink) const {
    Gatherer gatherer(sink);
    const Sink gather = [&](std::string_view bytes) { gatherer.take(bytes); };
    try {
        for (const Member& member : members_) {
            gather(tar_header({member.path, member.size, mtime_}));
            if (member.write_content) {
                member.write_content(gather);
            }
            gather(std::string(tar_padding(member.size), '\0'));
        }
    } catch (const Error& error) {
        // A deletion removes the manifest before it gives back what the backup needed.
        if ((error.code() == ErrorCode::not_found || error.code() == ErrorCode::damaged) &&
            !repository_.has_backup(backup_id_)) {
            throw repository_.deleted_error(backup_id_, "read");
        }
        throw;
    }
    gather(tar_end());
    gatherer.flush();
}

void Archive::write_pack(const std::string& pack_name, const Pack& pack, const Sink& sink) const {
    const Path path = repository_.pack_path(pack_name);
    PackReader reader = repository_.open_pack(pack_name);
    if (!reader.header_problem().empty()) {
        throw damaged(path, reader.header_problem());
    }
    const auto original_size = pack.table ? pack.table->original_size() : pack.bytes;
    if (reader.size() != original_size) {
        throw damaged(path, "its length has changed");
    }
    std::uint64_t done = pack_header_size;
    sink(pack.table ? pack_header(pack_name, pack.table->ranges().size()) + pack.table->text()
                    : pack_header(pack_name));
    const PackName name(pack_name);
    for (const Piece& piece : pieces_.at(pack_name)) {
        done = std::max(done, piece.offset);
        const auto bytes = reader.read({name, piece.offset, piece.size, piece.digest, nullptr});
        if (piece.end() > done) {
            sink(bytes.substr(done - piece.offset));
            done = piece.end();
        }
    }
}

void Archive::write_sealed(const Path& path, std::uint64_t size, const Sink& sink) const {
    const auto file = repository_.file_system().open(path);
    const std::uint64_t text_size = size - seal_size;
    Checksum checksum;
    std::string buffer;
    const auto read = [&](std::uint64_t offset, std::uint64_t count) {
        buffer.resize(count);
        if (file->read_at(offset, buffer) != count) {
            throw damaged(path, "it was truncated while it was read");
        }
    };
    for (std::uint64_t done = 0; done < text_size; done += buffer.size()) {
        read(done, std::min<std::uint64_t>(text_size - done, archive_buffer_size));
        checksum.update(buffer);
        sink(buffer);
    }
    read(text_size, seal_size);
    if (buffer != seal_line(checksum.digest())) {
        throw damaged(path, "its content does not match its checksum");
    }
    sink(buffer);
}

}  // namespace hot_backup
