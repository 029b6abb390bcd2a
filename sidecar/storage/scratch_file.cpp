#include "sidecar/storage/scratch_file.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/spare_cores.hpp"

#include <fcntl.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdlib>

namespace hot_backup {
namespace {

constexpr std::uint64_t scratch_transfer_size = 128 * ScratchFile::page_size;

std::uint64_t scratch_pages(std::uint64_t bytes) {
    return (bytes + ScratchFile::page_size - 1) / ScratchFile::page_size;
}

std::uint64_t with_page_tags(std::uint64_t bytes) {
    return bytes + scratch_pages(bytes) * AuthenticatedCipher::tag_size;
}

// No position is written twice, and a page is valid only at its own.
std::string page_nonce(std::uint64_t position) {
    auto nonce = to_big_endian(position, sizeof(position));
    nonce.resize(AuthenticatedCipher::nonce_size);
    return nonce;
}

Descriptor create_unnamed_file(const Path& directory) {
    if (Descriptor file(::open(directory.c_str(), O_TMPFILE | O_RDWR | O_CLOEXEC, 0600)); file) {
        return file;
    }
    // Network shares and some overlays do not support O_TMPFILE.
    auto name = (directory / "rabbitmq-hot-backup-scratch-XXXXXX").string();
    Descriptor file(::mkostemp(name.data(), O_CLOEXEC));
    if (!file || ::unlink(name.c_str()) != 0) {
        throw SystemError(errno, "create a scratch file in", directory);
    }
    return file;
}

// Writing beyond `ulimit -f` would end the process with SIGXFSZ.
bool exceeds_file_size_limit(std::uint64_t size) {
    rlimit limit{};
    return ::getrlimit(RLIMIT_FSIZE, &limit) == 0 && size > limit.rlim_cur;
}

}  // namespace

ScratchFile::ScratchFile(Path directory)
    : directory_(std::move(directory)),
      file_(create_unnamed_file(directory_)),
      sealed_(with_page_tags(scratch_transfer_size), '\0'),
      writer_(std::min(spare_cores(), 1U)) {
    // The kernel's readahead would fetch the messages of other queues.
    ::posix_fadvise(file_.number(), 0, 0, POSIX_FADV_RANDOM);
}

ScratchFile::Entry ScratchFile::append(std::string_view content) {
    const Entry entry{size_, content.size()};
    size_ += with_page_tags(content.size());
    if (exceeds_file_size_limit(size_)) {
        throw SystemError(EFBIG, "write a scratch file in", directory_);
    }
    // A small file never has to reach the disk. A large one is written steadily, because a burst of
    // writeback would delay the syncs of a broker on the same disk.
    constexpr std::uint64_t max_dirty_bytes = std::uint64_t{256} << 20;
    const std::size_t max_writes = writer_.threads() > 0 ? 16 : 1;
    for (std::uint64_t done = 0; done < content.size(); done += scratch_transfer_size) {
        const auto text = content.substr(done, scratch_transfer_size);
        Write write{entry.position + with_page_tags(done),
                    writes_.size() < max_writes ? std::string() : await_oldest_write()};
        write.sealed.resize(with_page_tags(text.size()));
        for (std::uint64_t at = 0; at < text.size(); at += page_size) {
            const auto start = with_page_tags(at);
            cipher_.seal(page_nonce(write.position + start), {}, text.substr(at, page_size),
                         &write.sealed[start]);
        }
        if (entry.position > max_dirty_bytes && done + text.size() == content.size()) {
            write.writeback_from = entry.position;
        }
        writer_.push([this, &queued = writes_.emplace_back(std::move(write))] { perform(queued); });
    }
    return entry;
}

void ScratchFile::perform(Write& write) const noexcept {
    const auto written = retry([&] {
        return ::pwrite(file_.number(), write.sealed.data(), write.sealed.size(),
                        static_cast<off_t>(write.position));
    });
    if (std::cmp_not_equal(written, write.sealed.size())) {
        write.error = written < 0 ? errno : ENOSPC;
    } else if (write.writeback_from) {
        ::sync_file_range(file_.number(), static_cast<off_t>(*write.writeback_from), 0,
                          SYNC_FILE_RANGE_WRITE);
    }
}

std::string ScratchFile::await_oldest_write() {
    writer_.pop();
    auto write = std::move(writes_.front());
    writes_.pop_front();
    if (write.error != 0) {
        throw SystemError(write.error, "write a scratch file in", directory_);
    }
    return std::move(write.sealed);
}

std::uint64_t ScratchFile::read(Entry entry, ByteRange range, std::string& pages) {
    while (!writes_.empty() &&
           writes_.front().position < entry.position + with_page_tags(entry.size)) {
        await_oldest_write();
    }
    const auto begin = range.offset - range.offset % page_size;
    const auto end = std::min(entry.size, scratch_pages(range.offset + range.size) * page_size);
    pages.resize(end - begin);
    for (std::uint64_t done = 0; done < pages.size(); done += scratch_transfer_size) {
        const auto text_size = std::min(scratch_transfer_size, pages.size() - done);
        const auto position = entry.position + with_page_tags(begin + done);
        const auto length = with_page_tags(text_size);
        const auto received = retry([&] {
            return ::pread(file_.number(), sealed_.data(), length, static_cast<off_t>(position));
        });
        if (std::cmp_not_equal(received, length)) {
            throw SystemError(received < 0 ? errno : EIO, "read a scratch file in", directory_);
        }
        const std::string_view sealed(sealed_.data(), length);
        for (std::uint64_t at = 0; at < text_size; at += page_size) {
            const auto start = with_page_tags(at);
            if (!cipher_.open(page_nonce(position + start), {},
                              sealed.substr(start, with_page_tags(page_size)), &pages[done + at])) {
                throw SystemError(EBADMSG, "read a scratch file in", directory_);
            }
        }
    }
    return begin;
}

}  // namespace hot_backup
