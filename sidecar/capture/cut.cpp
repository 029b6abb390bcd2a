#include "sidecar/capture/cut.hpp"

#include "sidecar/capture/parent_copy.hpp"

#include <unistd.h>
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <iterator>

namespace hot_backup {
namespace {

// Below this a hole is as soon read as found.
constexpr std::uint64_t sparse_size = std::uint64_t{64} << 10;

// Ends a cut that captures nothing.
struct Failed {
    Cut::Outcome outcome;
    std::string reason;
};

std::string mebibytes(std::uint64_t bytes) {
    return std::to_string((bytes + (1 << 20) - 1) >> 20) + " MiB";
}

class Capture {
public:
    Capture(WatchedTree& tree, const CutLimits& limits, std::vector<CapturedFile>& captured)
        : tree_(tree), limits_(limits), captured_(captured) {}

    // All that was reported is known after this, since nobody changes anything now.
    void settle() {
        tree_.drain();
        if (tree_.events_lost()) {
            throw Failed{Cut::Outcome::events_lost, "the kernel's inotify queue overflowed"};
        }
        if (!tree_.compare_unreported(limits_.deadline)) {
            throw_late("checking unwatched files");
        }
        if (const auto path = tree_.combine_in_flight()) {
            throw Failed{Cut::Outcome::combine_in_flight,
                         "the message store is compacting files: " + *path};
        }
        tree_.refresh_directories();
    }

    // Decides what is read now and what later, and keeps the files open.
    void open(const std::vector<CaptureRoot>& single_files) {
        const std::vector<NodeFilePtr> dirty = tree_.dirty_files();
        const std::uint64_t files = dirty.size() + single_files.size();
        if (files > limits_.files) {
            throw Failed{Cut::Outcome::over_budget,
                         std::to_string(files) + " files changed since the last pass, more than " +
                             std::to_string(limits_.files)};
        }
        captured_.reserve(files);
        for (const NodeFilePtr& file : dirty) {
            if (!open_one(file, WatchedTree::task_for(*file))) {
                tree_.forget(file);
            }
        }
        for (const CaptureRoot& file : single_files) {
            open_single(file);
        }
    }

    void check_sizes() const {
        std::uint64_t read = 0;
        std::uint64_t kept = 0;
        for (const CapturedFile& file : captured_) {
            read += file.memory_bytes();
            kept += has_known_blocks(file) ? 0 : file.memory_bytes();
        }
        throw_if_beyond(kept, limits_.memory_bytes);
        throw_if_beyond(read, limits_.read_bytes);
    }

    void read(Arena& arena) {
        for (CapturedFile& file : captured_) {
            if (has_known_blocks(file)) {
                read_changed(file, arena);
            } else if (file.memory_bytes() > 0) {
                throw_if_beyond(kept_ + file.memory_bytes(), limits_.memory_bytes);
                const std::uint64_t from = file.plan.only_grows ? 0 : file.plan.from;
                const auto bytes = arena.next(file.memory_bytes());
                read_part(file, from, bytes);
                keep(file, from, bytes, arena);
            }
            if (file.tail_bytes() == 0) {
                file.descriptor = {};
            }
        }
    }

private:
    // False when there is no such file.
    bool open_one(const NodeFilePtr& file, CopyTask task) {
        throw_if_late();
        int error = 0;
        Descriptor descriptor = open_regular_file(task.path, error);
        if (error == EMFILE || error == ENFILE) {
            throw Failed{Cut::Outcome::over_budget,
                         "cannot open more than " + std::to_string(captured_.size()) +
                             " files at once: raise the open file limit (LimitNOFILE)"};
        }
        if (error != 0) {
            throw_read_error("open", task.path, error);
        }
        if (!descriptor) {
            return false;
        }
        CapturedFile captured;
        captured.status = status_of(descriptor, task.path);
        if (captured.status.kind != NodeFileKind::file) {
            return false;
        }
        if (file && file->may_change_unseen(captured.status) &&
            !tree_.note_names(captured.status)) {
            throw Failed{Cut::Outcome::events_lost, task.path + " was renamed since the last pass"};
        }
        task.before = confirmed(descriptor, captured.status, task, limits_.block_size);
        captured.plan = plan_read(descriptor, captured.status, task, limits_.block_size);
        captured.file = file;
        captured.task = std::move(task);
        captured.descriptor = std::move(descriptor);
        captured_.push_back(std::move(captured));
        return true;
    }

    // These may be symbolic links: what they lead to counts.
    void open_single(const CaptureRoot& file) {
        const auto path = resolve(file.path.string());
        if (path && !open_one(nullptr, {*path, CopyRule::in_place, false, nullptr})) {
            throw Error(
                ErrorCode::failed,
                "cannot back up " + file.path.string() + ": it is not a regular file",
                "RabbitMQ expects a regular file at this path. Move the existing entry away.");
        }
        if (path) {
            captured_.back().single = &file;
        }
    }

    // It is read as a whole, and much of it may be what was copied.
    static bool has_known_blocks(const CapturedFile& file) {
        return file.task.before && !file.plan.extendable;
    }

    void read_changed(CapturedFile& file, Arena& arena) {
        Blocks blocks(file.task.before, file.plan, limits_.block_size);
        for (std::uint64_t from = 0; from < file.plan.size;) {
            const std::uint64_t end = end_of_window(blocks, from, file.plan.size);
            const auto bytes = arena.next(end - from);
            read_part(file, from, bytes);
            for (std::uint64_t at = from; at < end;) {
                const Blocks::Block block = blocks.at(at, file.plan.size);
                const auto part = bytes.subspan(at - from, block.size);
                if (block.earlier == nullptr ||
                    block.earlier->digest != checksum({part.data(), part.size()})) {
                    keep(file, at, part, arena);
                }
                at += block.size;
            }
            from = end;
        }
    }

    // So many whole blocks are read at once; one, where that is longer.
    static std::uint64_t end_of_window(Blocks blocks, std::uint64_t from, std::uint64_t size) {
        std::uint64_t end = from + blocks.at(from, size).size;
        while (end < size) {
            const std::uint64_t next = end + blocks.at(end, size).size;
            if (next - from > cut_window) {
                break;
            }
            end = next;
        }
        return end;
    }

    // `bytes` lie in what the arena gives next.
    void keep(CapturedFile& file, std::uint64_t offset, std::span<const char> bytes, Arena& arena) {
        kept_ += bytes.size();
        throw_if_beyond(kept_, limits_.memory_bytes);
        const std::span<char> kept = arena.take(bytes.size());
        std::memmove(kept.data(), bytes.data(), bytes.size());
        file.memory.push_back({offset, kept});
    }

    void read_part(const CapturedFile& file, std::uint64_t offset, std::span<char> memory) {
        if (file.status.allocated < file.status.size && memory.size() > sparse_size) {
            read_sparse(file, offset, memory);
        } else {
            read_bytes(file, offset, memory);
        }
    }

    void read_bytes(const CapturedFile& file, std::uint64_t offset, std::span<char> memory) {
        while (!memory.empty()) {
            throw_if_late();
            const std::span<char> part = memory.first(std::min(memory.size(), cut_window));
            if (read_at(file.descriptor, file.task.path, offset, part) < part.size()) {
                throw Failed{Cut::Outcome::events_lost,
                             file.task.path + " was truncated while it was read"};
            }
            memory = memory.subspan(part.size());
            offset += part.size();
        }
    }

    // Without a look at holes.
    void read_sparse(const CapturedFile& file, std::uint64_t offset, std::span<char> memory) {
        const std::uint64_t end = offset + memory.size();
        while (offset < end) {
            throw_if_late();
            const std::uint64_t data = std::min(seek(file, offset, SEEK_DATA, end), end);
            std::fill_n(memory.begin(), data - offset, '\0');
            const std::uint64_t hole = std::min(seek(file, data, SEEK_HOLE, end), end);
            read_bytes(file, data, memory.subspan(data - offset, hole - data));
            memory = memory.subspan(hole - offset);
            offset = hole;
        }
    }

    static std::uint64_t seek(const CapturedFile& file, std::uint64_t offset, int whence,
                              std::uint64_t end) {
        if (offset >= end) {
            return end;
        }
        const off_t found = ::lseek(file.descriptor.number(), static_cast<off_t>(offset), whence);
        if (found < 0 && errno != ENXIO) {
            throw_read_error("find holes in", file.task.path, errno);
        }
        return found < 0 ? end : static_cast<std::uint64_t>(found);
    }

    void throw_if_beyond(std::uint64_t bytes, std::uint64_t limit) const {
        if (bytes <= limit) {
            return;
        }
        const auto& largest = *std::max_element(
            captured_.begin(), captured_.end(), [](const auto& left, const auto& right) {
                return left.memory_bytes() < right.memory_bytes();
            });
        throw Failed{Cut::Outcome::over_budget,
                     mebibytes(bytes) + " changed since the last pass, more than " +
                         mebibytes(limit) + "; largest change: " +
                         mebibytes(largest.memory_bytes()) + " in " + largest.task.path};
    }

    void throw_if_late() const {
        if (LiveCopy::Clock::now() > limits_.deadline) {
            throw_late("checking " + std::to_string(captured_.size()) + " files");
        }
    }
    [[noreturn]] static void throw_late(const std::string& done) {
        throw Failed{Cut::Outcome::late, "the time limit expired while " + done};
    }

    WatchedTree& tree_;
    const CutLimits& limits_;
    std::vector<CapturedFile>& captured_;
    std::uint64_t kept_ = 0;
};

}  // namespace

std::optional<std::string_view> CapturedFile::in_memory(std::uint64_t offset,
                                                        std::size_t size) const {
    const auto next =
        std::upper_bound(memory.begin(), memory.end(), offset,
                         [](std::uint64_t place, const Part& part) { return place < part.offset; });
    if (next == memory.begin()) {
        return {};
    }
    const Part& part = *std::prev(next);
    const std::uint64_t skipped = offset - part.offset;
    if (skipped >= part.bytes.size()) {
        return {};
    }
    return std::string_view(part.bytes.data(), part.bytes.size()).substr(skipped, size);
}

Cut capture(WatchedTree& tree, const std::vector<CaptureRoot>& single_files, Arena& arena,
            const CutLimits& limits, std::vector<CapturedFile>& captured) {
    Cut cut;
    try {
        Capture capture(tree, limits, captured);
        capture.settle();
        capture.open(single_files);
        capture.check_sizes();
        capture.read(arena);
    } catch (const Failed& failed) {
        cut.outcome = failed.outcome;
        cut.reason = failed.reason;
        captured.clear();
    } catch (...) {
        captured.clear();
        throw;
    }
    for (const CapturedFile& file : captured) {
        ++cut.files;
        cut.memory_bytes += file.memory_bytes();
        cut.tail_bytes += file.tail_bytes();
    }
    return cut;
}

}  // namespace hot_backup
