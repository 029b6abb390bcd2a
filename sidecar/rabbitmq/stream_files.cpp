#include "sidecar/rabbitmq/stream_files.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::vector<Path> files_of(const Path& directory, const char* extension) {
    std::vector<Path> found;
    for (const auto& entry : std::filesystem::directory_iterator(directory)) {
        if (entry.path().extension() == extension) {
            found.push_back(entry.path());
        }
    }
    std::ranges::sort(found);
    return found;
}

}  // namespace

std::vector<Path> stream_indexes(const Path& directory) {
    return files_of(directory, ".index");
}

std::vector<Path> stream_segments(const Path& directory) {
    return files_of(directory, ".segment");
}

Path stream_segment_of(Path index) {
    return index.replace_extension(".segment");
}

}  // namespace hot_backup
