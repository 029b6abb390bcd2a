#include "sidecar/repository/maintenance/compact_pack.hpp"

#include "sidecar/repository/format/names.hpp"

namespace hot_backup {

CompactPack::CompactPack(const Repository& repository, const std::string& name,
                         std::vector<ByteRange> ranges, std::uint64_t size)
    : file_(repository.file_system().new_file(repository.pack_path(name))) {
    if (ranges == std::vector{ByteRange{pack_header_size, size - pack_header_size}}) {
        append(pack_header(name));
        return;
    }
    if (ranges.empty()) {
        ranges.push_back({pack_header_size, 0});  // a table without any would be none
    }
    const auto count = ranges.size();
    append(pack_header(name, count) + PackTable(std::move(ranges), size).text());
}

}  // namespace hot_backup
