#include "sidecar/storage/file_parts.hpp"

#include "sidecar/storage/target_file.hpp"

#include <algorithm>
#include <string>

namespace hot_backup {

std::uint64_t keep_only(const Descriptor& file, std::string_view content,
                        const std::vector<FilePart>& parts, const Path& path) {
    constexpr std::uint64_t step = 1U << 20U;
    std::uint64_t end = 0;
    for (const FilePart& part : parts) {
        // By way of the buffer, as a part may lie where it is to go.
        for (std::uint64_t done = 0; part.offset != end && done < part.size; done += step) {
            const std::string buffer(
                content.substr(part.offset + done, std::min(step, part.size - done)));
            write_at(file, buffer, end + done, path);
        }
        end += part.size;
    }
    set_size(file, end, path);
    return end;
}

}  // namespace hot_backup
