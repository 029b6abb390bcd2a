#include "sidecar/storage/mapped_file.hpp"

#include "sidecar/storage/target_file.hpp"

#include <sys/mman.h>
#include <sys/stat.h>

#include <cerrno>

namespace hot_backup {

MappedFile::MappedFile(const Descriptor& file, const Path& path) {
    struct stat status {};
    if (::fstat(file.number(), &status) < 0) {
        throw target_error(errno, "examine", path);
    }
    size_ = static_cast<std::size_t>(status.st_size);
    if (size_ > 0) {
        bytes_ = ::mmap(nullptr, size_, PROT_READ, MAP_SHARED, file.number(), 0);
    }
    if (bytes_ == MAP_FAILED) {
        throw target_error(errno, "read", path);
    }
}

MappedFile::~MappedFile() {
    if (size_ > 0) {
        ::munmap(bytes_, size_);
    }
}

}  // namespace hot_backup
