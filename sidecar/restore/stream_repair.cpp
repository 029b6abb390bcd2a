#include "sidecar/restore/stream_repair.hpp"

#include "sidecar/rabbitmq/stream_files.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <string_view>
#include <vector>

namespace hot_backup {
namespace {

std::uint64_t size_of(const Path& file) {
    return posix_file_system().status(file)->size;
}

bool has_record(const Path& index) {
    return size_of(index) >= stream_file_header + stream_index_record;
}

// Leaves of the file its header, and makes it where there is only a part of it.
bool empty(const Path& file, std::string_view header) {
    if (size_of(file) == stream_file_header) {
        return false;
    }
    const Descriptor opened = open_target(file, O_RDWR);
    set_size(opened, stream_file_header, file);
    write_at(opened, header, 0, file);
    return true;
}

bool repair_only_segment(const Path& index) {
    const Path segment = stream_segment_of(index);
    if (!is_there(segment)) {
        posix_file_system().remove(index);
        return true;
    }
    const bool had_chunks = empty(segment, stream_segment_header);
    return empty(index, stream_index_header) || had_chunks;
}

// Made before its index.
bool remove_segment_without_index(const Path& directory, const Path& newest_index) {
    bool removed = false;
    for (const Path& segment : stream_segments(directory)) {
        if (segment.stem() > newest_index.stem() && size_of(segment) <= stream_file_header) {
            posix_file_system().remove(segment);
            removed = true;
        }
    }
    return removed;
}

}  // namespace

bool repair_stream(const Path& directory) {
    std::vector<Path> indexes = stream_indexes(directory);
    if (indexes.empty()) {
        return false;
    }
    bool repaired = remove_segment_without_index(directory, indexes.back());
    while (!has_record(indexes.back())) {
        if (indexes.size() == 1) {
            return repair_only_segment(indexes.back()) || repaired;
        }
        const Path segment = stream_segment_of(indexes.back());
        if (is_there(segment)) {
            posix_file_system().remove(segment);
        }
        posix_file_system().remove(indexes.back());
        indexes.pop_back();
        repaired = true;
    }
    return repaired;
}

}  // namespace hot_backup
