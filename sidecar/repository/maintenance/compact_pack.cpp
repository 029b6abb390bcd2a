#include "sidecar/repository/maintenance/compact_pack.hpp"

#include "sidecar/repository/format/names.hpp"

namespace hot_backup {

CompactPack::CompactPack(const Repository& repository, const std::string& name,
                         std::vector<ByteRange> ranges, std::uint64_t size)
    : file_system_(repository.file_system()), path_(repository.pack_path(name)) {
    const Path temporary = Path(path_) += temporary_suffix;
    file_system_.remove(temporary);
    file_ = file_system_.create(temporary);
    file_system_.inherit_owner(temporary);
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

void CompactPack::finish() {
    file_->sync();
    file_.reset();
    file_system_.rename(Path(path_) += temporary_suffix, path_);
}

}  // namespace hot_backup
