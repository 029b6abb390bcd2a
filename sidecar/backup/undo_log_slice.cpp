#include "sidecar/backup/undo_log_slice.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/repository/file_reader.hpp"
#include "sidecar/repository/maintenance/undo_window.hpp"
#include "sidecar/storage/disk_guard.hpp"
#include "sidecar/undo/log/undo_slicer.hpp"
#include "sidecar/undo/sweep/live_spool.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

// Writes the removal files one after the other.
class RemovalFiles {
public:
    RemovalFiles(BackupWriter& writer, const std::function<void(std::uint64_t)>& on_read)
        : writer_(writer), on_read_(on_read) {}

    void append(std::size_t number, std::string_view bytes) {
        constexpr std::uint64_t poll_bytes = std::uint64_t{256} << 10;
        is_writing_ = true;
        if (!file_ || number != number_) {
            close();
            number_ = number;
            file_.emplace(
                writer_.add_file(undo_removal_path(number), std::string(message_log_kind)));
        }
        file_->append(bytes);
        unreported_ += bytes.size();
        if (unreported_ >= poll_bytes) {
            on_read_(std::exchange(unreported_, 0));
        }
        is_writing_ = false;
    }

    void close() {
        if (file_) {
            file_->close();
            file_.reset();
        }
    }

    // Whether append() has thrown, which ends the backup.
    bool has_failed() const noexcept { return is_writing_; }

private:
    BackupWriter& writer_;
    const std::function<void(std::uint64_t)>& on_read_;
    std::optional<FileWriter> file_;
    std::size_t number_ = 0;
    std::uint64_t unreported_ = 0;
    bool is_writing_ = false;
};

// Completes `seal`. The plugin sends empty items while it waits for a sweep.
LiveSpool seal_undo_spool(Broker& broker, UndoSeal& seal, const std::function<void()>& on_wait) {
    std::string directory;
    Timestamp started;
    const auto instant =
        erlang::integer(static_cast<std::uint64_t>(seal.instant.time_since_epoch().count()));
    broker.stream_maps("undo_log_seal", {{"instant", instant}}, [&](const erlang::Map& map) {
        const MapFields item("undo_log_seal", map);
        if (item.find("directory")) {
            directory = item.text("directory");
            started = item.time("started");
            seal.exclude = item.text("exclude");
            seal.has_expiry_policy = item.atom("expiry_policy") == "true";
        } else if (item.find("queue")) {
            seal.untapped.push_back({item.text("vhost"), item.text("queue")});
        } else {
            on_wait();
        }
    });
    return {directory, started};
}

// False unless the parent has a readable table that ends where `table` begins.
bool continue_parent_table(const Repository& repository, const ParentBackup& parent,
                           UndoTable& table) try {
    if (parent.id().empty()) {
        return false;
    }
    const auto manifest = repository.read_manifest(parent.id());
    if (manifest.summary().instant != table.from) {
        return false;
    }
    // The parent's files lack the digests of the extents that must not be reused.
    const auto files = parent.backup();
    const auto* known = files ? files->find(undo_table_path) : nullptr;
    const bool is_readable =
        known != nullptr && !std::ranges::contains(known->extents, Digest{}, &Extent::digest);
    FileReader reader(repository,
                      is_readable ? *known : repository.find_file(parent.id(), undo_table_path));
    std::string bytes;
    while (const auto piece = reader.next()) {
        bytes += *piece;
    }
    return continue_undo_table(table, parse_undo_table(bytes),
                               undo_content_of(manifest.summary()) == UndoContent::quiet);
} catch (const Error& error) {
    if (error.code() == ErrorCode::interrupted) {
        throw;
    }
    return false;
}

// Empty if no undo needs the backup with this slice.
std::string why_undo_needs(const UndoSlice& slice, bool continues_parent) {
    if (slice.table.removals.size() > slice.routine_removals) {
        return "the undo log has recorded " +
               plural(slice.table.removals.size(), "event", "events");
    }
    if (!slice.table.gaps.empty()) {
        return slice.table.gaps.front().cause;
    }
    if (slice.follows_start) {
        return "the node or its undo log has started since the previous backup";
    }
    return continues_parent ? "" : "its undo log does not continue that of the previous backup";
}

}  // namespace

void UndoLogSlice::write(const Repository& repository, BackupWriter& writer, const Summary& summary,
                         const std::function<void(std::uint64_t)>& on_read) {
    RemovalFiles files(writer, on_read);
    std::optional<UndoSlice> slice;
    try {
        UndoSeal seal{began_, summary.instant, {}};
        const auto spool = seal_undo_spool(broker_, seal, [&] { on_read(0); });
        seal.sealed = now();
        seal.has_room = [&](std::uint64_t bytes) {
            constexpr std::uint64_t rest_of_backup = std::uint64_t{16} << 20;
            return !disk_guard().shortage(repository.file_system(), repository.directory(),
                                          bytes + rest_of_backup);
        };
        // A queue that did not respond may have had recent messages only in its buffers.
        if (!summary.coverage || summary.coverage->unflushed_queues > 0) {
            seal.covered = std::min(began_, spool.contents().cursor.instant);
        }
        slice = slice_undo_log(spool.contents(), seal,
                               [&](auto number, auto bytes) { files.append(number, bytes); });
    } catch (const Error& error) {
        if (files.has_failed() || error.code() == ErrorCode::interrupted) {
            throw;
        }
        warnings_.push_back(std::string("this backup does not include the undo log: ") +
                            error.what());
        log_.undo_needed("it lacks the undo log");
    }
    files.close();
    if (slice) {
        const bool continues_parent = continue_parent_table(repository, parent_, slice->table);
        if (const auto reason = why_undo_needs(*slice, continues_parent); !reason.empty()) {
            log_.undo_needed(reason);
        } else {
            log_.undo_quiet();
        }
        auto table = writer.add_file(std::string(undo_table_path), std::string(message_log_kind));
        table.append(encode_undo_table(slice->table));
        table.close();
        cursor_ = encode_undo_cursor(slice->cursor);
        if (!slice->deferred.empty()) {
            warnings_.push_back("there is not enough space in " + repository.directory().string() +
                                " for the messages that were removed from " +
                                replace_invalid_utf8(describe(slice->deferred.front().queue)) +
                                ". The undo log keeps them for a later backup: free some space");
        }
    }
}

void UndoLogSlice::release() try {
    if (cursor_) {
        broker_.call("undo_log_release", make_map({{"cursor", erlang::binary(*cursor_)}}),
                     std::chrono::seconds(30));
    }
} catch (const Error& error) {
    warnings_.push_back(
        std::string(
            "cannot release the spool of the undo log, so the next backup stores it again: ") +
        error.what());
}

}  // namespace hot_backup
