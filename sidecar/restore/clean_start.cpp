#include "sidecar/restore/clean_start.hpp"

#include "sidecar/restore/shutdown_files.hpp"
#include "sidecar/storage/mapped_file.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace hot_backup {
namespace {

// Add a release only together with a run of tests/exactness on it, in CI or in the matrix.
constexpr std::array<std::string_view, 2> clean_start_releases{"4.1.3", "4.2.5"};

// A symbolic link may lead to the files that the restore replaces.
bool is_real_directory(const Path& path) {
    return std::filesystem::is_directory(std::filesystem::symlink_status(path));
}

Path numbered_path(const Path& directory, std::uint32_t number, const char* suffix) {
    return directory / (std::to_string(number) + suffix);
}

std::optional<std::uint32_t> number_of_file(const std::filesystem::directory_entry& entry,
                                            const char* suffix) {
    const std::string name = entry.path().filename();
    std::uint32_t number = 0;
    std::from_chars(name.data(), name.data() + name.size(), number);
    return name == std::to_string(number) + suffix && !entry.is_symlink() && entry.is_regular_file()
               ? std::optional(number)
               : std::nullopt;
}

class VhostRecovery {
public:
    VhostRecovery(const Path& vhost, const CleanStartCallbacks& callbacks)
        : vhost_(vhost), store_(vhost / "msg_store_persistent"), callbacks_(callbacks) {}

    // Changes nothing. Error damaged: current_file() is irregular.
    void read() {
        if (is_there(visit(vhost_ / "recovery.dets"))) {
            throw unexpected_file();
        }
        read_store();
        for (const auto& queue : entries_of(vhost_ / "queues")) {
            read_queue(queue.path());
        }
        std::erase_if(records_,
                      [](const StoreIndexRecord& record) { return record.references == 0; });
        for (const StoreIndexRecord& record : records_) {
            SharedFileUsage& usage = files_.at(record.file);
            usage.bytes += record.size;
            usage.end = std::max(usage.end, record.offset + record.size);
        }
    }

    const Path& current_file() const { return current_file_; }

    void write(CleanStart& result) {
        if (queues_.empty()) {
            return;
        }
        for (const auto& [name, segments] : queues_) {
            for (const RecoveredSegment& segment : segments) {
                drop_entries(vhost_ / "queues" / name, segment);
                result.messages += segment.messages;
                result.incomplete += segment.incomplete;
            }
        }
        remove_unused_store_files();
        create(vhost_ / "recovery.dets", encode_recovery_terms, queues_);
        create(store_ / "msg_store_index.ets", encode_store_index, records_);
        create(store_ / "file_summary.ets", encode_file_summary, files_);
        create(store_ / "clean.dot", encode_store_clients, queues_);
    }

private:
    static Error unexpected_file() { return {ErrorCode::damaged, "unexpected file"}; }

    static MappedFile map_file(const Path& path) { return {open_target(path, O_RDONLY), path}; }

    const Path& visit(const Path& path) {
        callbacks_.interrupt();
        current_file_ = path;
        return current_file_;
    }

    std::filesystem::directory_iterator entries_of(const Path& directory) {
        if (!is_real_directory(visit(directory))) {
            throw Error(ErrorCode::damaged, "not a directory");
        }
        return std::filesystem::directory_iterator(directory);
    }

    void read_store() {
        for (const auto& entry : entries_of(store_)) {
            visit(entry.path());
            const auto number = number_of_file(entry, ".rdq");
            if (!number) {
                throw unexpected_file();
            }
            files_.try_emplace(*number);
            add_shared_records(*number, map_file(entry.path()).content(), records_);
        }
        visit(store_);
        if (files_.empty()) {
            throw Error(ErrorCode::damaged, "the message store has no files");
        }
        sort_shared_records(records_);
    }

    // A queue without messages is left to RabbitMQ. It may not be durable, and the store would
    // reject its shutdown files if they named a queue that is not recovered.
    void read_queue(const Path& directory) {
        std::vector<RecoveredSegment> segments;
        std::vector<std::uint32_t> numbers;
        for (const auto& entry : entries_of(directory)) {
            visit(entry.path());
            if (const auto number = number_of_file(entry, ".qi")) {
                numbers.push_back(*number);
            } else if (!number_of_file(entry, ".qs") && entry.path().filename() != ".queue_name") {
                throw unexpected_file();
            }
        }
        std::ranges::sort(numbers);  // so that every restore writes the same bytes
        for (const std::uint32_t number : numbers) {
            const auto index = map_file(visit(numbered_path(directory, number, ".qi")));
            const Path store = numbered_path(directory, number, ".qs");
            segments.push_back(recover_segment(
                number, index.content(),
                is_there(store) ? map_file(store).content() : std::string_view(), records_));
        }
        if (std::ranges::any_of(segments, [](const auto& one) { return one.messages > 0; })) {
            queues_.emplace(directory.filename(), std::move(segments));
        }
    }

    void drop_entries(const Path& queue, const RecoveredSegment& segment) const {
        callbacks_.interrupt();
        const Path index = numbered_path(queue, segment.number, ".qi");
        if (segment.messages == 0) {
            remove_tree(index);
            remove_tree(numbered_path(queue, segment.number, ".qs"));
        } else if (!segment.dropped_slots.empty()) {
            std::string content = read_target(index);
            for (const std::size_t slot : segment.dropped_slots) {
                std::fill_n(&content[v2_header_size + slot * V2Slot::width], V2Slot::width, '\0');
            }
            write_at(open_target(index, O_WRONLY), content, 0, index);
        }
    }

    // The store would never delete them after a clean start. It continues its newest file.
    void remove_unused_store_files() {
        for (auto file = files_.begin(); std::next(file) != files_.end();) {
            if (file->second.bytes == 0) {
                remove_tree(numbered_path(store_, file->first, ".rdq"));
                file = files_.erase(file);
            } else {
                ++file;
            }
        }
    }

    template <class Encode, class State>
    void create(const Path& path, const Encode& encode, const State& state) const {
        const Descriptor file = open_target(path, O_WRONLY | O_CREAT | O_EXCL);
        std::uint64_t size = 0;
        encode(state, [&](std::string_view bytes) {
            callbacks_.interrupt();
            write_at(file, bytes, size, path);
            size += bytes.size();
        });
        const Path model = numbered_path(store_, files_.rbegin()->first, ".rdq");
        std::error_code ignored;  // some file systems have fixed permissions
        std::filesystem::permissions(path, std::filesystem::status(model).permissions(), ignored);
        callbacks_.created(path);
    }

    const Path vhost_;
    const Path store_;
    const CleanStartCallbacks& callbacks_;
    Path current_file_;
    StoreIndexRecords records_;
    SharedFileUsages files_;
    RecoveredQueues queues_;
};

}  // namespace

CleanStart prepare_clean_start(const Path& data_directory, std::string_view rabbitmq_version,
                               const CleanStartCallbacks& callbacks) try {
    CleanStart result;
    const Path vhosts = data_directory / "msg_stores/vhosts";
    if (!std::ranges::contains(clean_start_releases, rabbitmq_version) ||
        !is_real_directory(vhosts.parent_path()) || !is_real_directory(vhosts)) {
        return result;
    }
    for (const auto& vhost : std::filesystem::directory_iterator(vhosts)) {
        if (!is_real_directory(vhost.path()) || !is_there(vhost.path() / "queues")) {
            continue;
        }
        VhostRecovery recovery(vhost.path(), callbacks);
        try {
            recovery.read();
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
            result.skipped.push_back(
                recovery.current_file().lexically_relative(data_directory).string() + ": " +
                error.what());
            continue;
        }
        recovery.write(result);
    }
    return result;
} catch (const std::filesystem::filesystem_error& error) {
    throw target_error(error.code().value(), "read", error.path1());
}

}  // namespace hot_backup
