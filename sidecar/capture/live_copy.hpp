// A copy of the files of a live node that converges, and is made exact by one cut.
//
//     LiveCopy copy(roots, files, store, options);
//     do { progress = copy.pass(listener); } while (...);   // the node runs
//     cut = copy.cut(deadline);                              // nothing of the node runs
//     copy.finish(listener);                                 // the node runs again
//     for (auto& entry : copy.entries()) ...
//
// The directories are watched with inotify before they are listed, so every change after the first
// look is known. A pass copies what is new or was changed since it was copied. The cut reads the
// rest: of files that only grow it takes the length and keeps them open, and finish() reads their
// tails; of all others it keeps in memory what is not as it was copied. The rules are those of
// file_rules.hpp.
//
// The image is exact if and only if the node did not run from before cut() began until after it
// returned `captured`: docs/internals/consistency.md.
//
// Where the kernel gives no watch (fs.inotify.max_user_watches, max_user_instances), the
// directories without one are compared by the status of their files before each pass and in the cut
// instead.
//
// One thread, the conducting one, uses a LiveCopy. Reading is done by threads of its own, which end
// before pass() and finish() return. Memory: a block for each of those threads, what the largest
// cut keeps (at most `memory_budget`), and some 900 bytes for each file.
#pragma once

#include "sidecar/repository/format/manifest.hpp"

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// A directory of the node, and its place in the image: {"data",
// "/var/lib/rabbitmq/mnesia/rabbit@a"}.
struct CaptureRoot {
    std::string name;
    std::filesystem::path path;
};

// Stores a block of content (1 byte to 4 MiB) and says where. Called from several threads at once.
using StoreBlock = std::function<Extent(std::string_view bytes)>;

// Stores the chunks of replicated files instead of StoreBlock: sidecar/rabbitmq/replica_chunks.hpp.
struct ReplicaStore {
    // `may_be_old`: another member may have had them in an earlier backup.
    std::function<std::vector<Extent>(std::span<const std::string_view> chunks, bool may_be_old)>
        store;
    // While threads read, the conducting one calls `serve` whenever this descriptor is readable.
    int descriptor = -1;
    std::function<void()> serve = {};
};

// What an earlier backup of the node has of its files. A file that is still as it was then is not
// read, and of others only what differs is stored: docs/internals/consistency.md, "Incremental
// backups". Called by the conducting thread, when everything has been listed for the first time.
struct EarlierFiles {
    // By the place in the image; null where there was none. An extent whose digest is that of
    // nothing, Digest{}, is not to be used any more: it only says where one was.
    std::function<const FileEntry*(std::string_view image_path)> find;
    // Whether the backup is known to be of this very node, and of no other time line.
    bool trusted = false;
    // Whether a file that looks unchanged is read and compared all the same. None: no file is.
    std::function<bool(std::string_view image_path)> is_doubted;
    // Whether `find` can answer without waiting; waits a moment for that. None: it can.
    std::function<bool()> is_ready = {};
};

struct CopyOptions {
    unsigned threads = 2;          // that read and hash
    std::uint64_t rate_limit = 0;  // bytes a second that are read, but for cuts; 0: no limit
    std::uint64_t memory_budget = std::uint64_t{64} << 20;  // bytes that a cut may keep in memory
    // Files that a cut may take. Deadline, memory and the limit of open files are what a cut comes
    // up against; this bounds its bookkeeping, some 500 bytes a file, where all those are generous.
    // Thousands are usual: each queue with load has one or two.
    std::uint64_t file_budget = 50'000;
    std::size_t block_size = std::size_t{4} << 20;
    bool use_inotify = true;
    std::uint64_t watch_limit = UINT64_MAX;  // of inotify, besides the kernel's own
    unsigned niceness = 10;  // of the threads that read, at the gentle pace; they also get the
                             // lowest best-effort I/O priority
    // Called at this interval on the conducting thread while directories are walked through: that
    // takes minutes where there are many and the disk is slow. What it throws ends the walk. Of the
    // LiveCopy it may call watch() only. Never called by cut().
    std::function<void()> poll;
    std::chrono::milliseconds poll_interval{100};
    EarlierFiles earlier;  // without `find`: there is nothing to build upon
    // How long before it is read a file must have been left alone, for its state to say later that
    // it has not changed. A file system may count whole seconds.
    std::chrono::nanoseconds settled = std::chrono::seconds(2);
    ReplicaStore replicas = {};  // without `store`: they are files like any other
};

// What a cut would have to take now.
struct Remainder {
    std::uint64_t files = 0;
    std::uint64_t memory_bytes = 0;  // to be read within the stop
    std::uint64_t tail_bytes = 0;    // to be read after it
    // Of these bytes, so many lie where the earlier backup has some of the same file: they are
    // mostly the same, and then not stored again.
    std::uint64_t known_bytes = 0;
};

struct PassProgress {
    std::uint64_t done = 0;   // bytes
    std::uint64_t total = 0;  // an estimate
};
// Called ten times a second or so on the conducting thread, while its threads read. What it throws
// ends the pass.
using PassListener = std::function<void(const PassProgress& progress)>;

enum class Pace {
    steady,  // gentle, and what is new is stored in small blocks, which the caller can space out
    gentle,  // the node's own work comes first
    prompt,  // as ordinary work: where the node has much to do and few files are left, or the
             // gentle pace does not gain on it
};

struct Pass {
    std::uint64_t files = 0;
    std::uint64_t bytes = 0;
    Remainder remainder;
};

struct Cut {
    enum class Outcome {
        captured,
        combine_in_flight,  // the message store is combining files: try again in some milliseconds
        over_budget,        // too much was written since the last pass: pass again
        events_lost,        // the kernel's queue of events ran over: pass again
        late,               // `deadline` came first: pass again
    };
    Outcome outcome = Outcome::captured;
    std::string reason;  // for people, when it is not captured: which file or how much
    std::uint64_t files = 0;
    std::uint64_t memory_bytes = 0;
    std::uint64_t tail_bytes = 0;
};

class LiveCopy {
public:
    using Clock = std::chrono::steady_clock;

    // Watches and lists everything. Directories and files that are of no kind that an image can
    // have (a socket, a device) are an Error (failed) that names them, and so are a name that is
    // not UTF-8 and a symbolic link that leads out of all roots: nothing is skipped in silence.
    // Roots that do not exist are left out; a root within another one is a part of that. `files`
    // are single files outside of the roots; each cut reads them whole.
    LiveCopy(std::vector<CaptureRoot> roots, std::vector<CaptureRoot> files, StoreBlock store,
             CopyOptions options = {});
    ~LiveCopy();
    LiveCopy(const LiveCopy&) = delete;
    LiveCopy& operator=(const LiveCopy&) = delete;

    // Copies what changed. Throws Error when a file cannot be read or stored.
    Pass pass(const PassListener& listener, Pace pace = Pace::gentle);
    // What a cut would have to take now, by the size of the files: right after the construction
    // everything, so that memory_bytes + tail_bytes is about the size of the node's files.
    Remainder remainder();
    // A file that keeps a cut from being made, as far as the kernel reported; nothing when there is
    // none. With this nobody needs to stop the node to find that out. Cheap.
    std::optional<std::string> combine_in_flight();
    // Takes note of what the kernel reports, so that its queue does not run over. Cheap; to be
    // called while somebody else is waited for.
    void watch();

    // Captures the rest; to be called while the node does nothing. Never waits, allocates no
    // memory beyond what it has but for bookkeeping. Unless it captured everything nothing is kept,
    // and passes go on. Throws Error where no repetition would help.
    Cut cut(Clock::time_point deadline);
    // Forgets what a cut captured, since the node did run meanwhile: passes go on, and what the cut
    // read counts as changed.
    void forget_cut();
    // Stores what the cut captured, and reads the tails. Afterwards entries() are the image.
    void finish(const PassListener& listener);

    // The files, directories and symbolic links of the image, with `origin`. Mostly in order of
    // path. Once, after finish(), in any thread.
    std::vector<FileEntry> take_entries();

    // How many directories the kernel gives no watch for.
    std::uint64_t unwatched_directories() const;
    // Files that had other bytes than the earlier backup, although nothing else said so: where they
    // are on the node. They were copied as they are.
    const std::vector<std::string>& changed_unseen() const;
    // How many files were not read, since they are as they were in the earlier backup.
    std::uint64_t unchanged_files() const;

private:
    class Implementation;
    std::unique_ptr<Implementation> implementation_;
};

}  // namespace hot_backup
