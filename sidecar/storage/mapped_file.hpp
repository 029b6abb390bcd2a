// Mapped file: maps a file into memory, always showing its current content.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/storage/file_system.hpp"

#include <string_view>

namespace hot_backup {

class MappedFile {
public:
    // `file` may be closed afterwards. Data appended later is not mapped.
    MappedFile(const Descriptor& file, const Path& path);
    ~MappedFile();
    MappedFile(const MappedFile&) = delete;
    MappedFile& operator=(const MappedFile&) = delete;

    std::string_view content() const { return {static_cast<const char*>(bytes_), size_}; }

private:
    std::size_t size_ = 0;
    void* bytes_ = nullptr;
};

}  // namespace hot_backup
