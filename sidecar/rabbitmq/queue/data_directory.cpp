#include "sidecar/rabbitmq/queue/data_directory.hpp"

#include "sidecar/base/big_endian.hpp"

#include <algorithm>
#include <charconv>

namespace hot_backup {

void add_fingerprint(Checksum& sum, DataDirectory& data, std::string_view directory) {
    add_fingerprint(sum, data, data.list(directory));
}

void add_fingerprint(Checksum& sum, DataDirectory& data, const std::vector<DataFile>& files) {
    std::string bytes;
    for (const auto& file : files) {
        bytes.assign(file.path).push_back('\0');
        append_big_endian(bytes, file.size, 8);
        for (const auto& block : data.blocks(file)) {
            bytes.append(block.digest.bytes.begin(), block.digest.bytes.end());
        }
        sum.update(bytes);
    }
}

std::vector<NumberedFile> numbered_files(const DataDirectory& data, std::string_view directory,
                                         std::string_view suffix) {
    std::vector<NumberedFile> files;
    for (const auto& file : data.list(directory)) {
        const char* const end = file.path.data() + file.path.size();
        std::uint64_t number = 0;
        const auto [rest, error] =
            std::from_chars(file.path.data() + directory.size() + 1, end, number);
        if (error == std::errc() && std::string_view(rest, end) == suffix) {
            files.push_back({number, file});
        }
    }
    std::ranges::sort(files, {}, &NumberedFile::number);
    return files;
}

}  // namespace hot_backup
