#include "sidecar/restore/message_store_repair.hpp"

#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/rabbitmq/stored_messages.hpp"
#include "sidecar/storage/mapped_file.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <bitset>
#include <vector>

namespace hot_backup {
namespace {

// 3.13.1 to 4.1.4 need the zeros, and may read files of 3.13.0, too. Older files are read by 3.13
// at the latest, which needs none where there are no holes.
constexpr RabbitmqVersion first_affected{3, 13, 0};
constexpr RabbitmqVersion first_right{4, 1, 5};

constexpr std::uint64_t length_bytes = 8;
// A length, an identifier of 16 bytes, and the mark at the end: no message is shorter.
constexpr std::uint64_t smallest_message = 25;
// So many lengths of padding are tried in one pass.
constexpr std::uint64_t window = 4096;

// The lengths of padding from `first` on with which the scan would give up somewhere.
std::bitset<window> harmful(std::string_view content, std::uint64_t first) {
    std::bitset<window> found;
    // Behind the last place where another message could begin nothing can be lost.
    const std::uint64_t end =
        content.size() > smallest_message ? content.size() - smallest_message : 0;
    for (std::uint64_t at = 0; at < end; ++at) {
        // The highest bytes of a length that ends near the end of a file are zeros.
        if (content[at + 2] != 0) {
            at += 2;
            continue;
        }
        // It gives up where the file has up to eight bytes more than the message without its
        // length.
        const std::uint64_t size = stored_length(content.data() + at);
        if (size >= content.size() + first + window) {
            continue;
        }
        const std::uint64_t message_end = at + size;
        for (std::uint64_t more = 1; more <= length_bytes; ++more) {
            const std::uint64_t file_size = message_end + more;
            if (file_size >= content.size() + first &&
                file_size < content.size() + first + window) {
                found.set(file_size - content.size() - first);
            }
        }
    }
    return found;
}

}  // namespace

bool gives_up_in_holes(std::string_view rabbitmq_version) {
    const auto version = RabbitmqVersion::of(rabbitmq_version);
    return version >= first_affected && version < first_right;
}

std::uint64_t missing_zeros(std::string_view content) {
    for (std::uint64_t first = 0;; first += window) {
        const auto bad = harmful(content, first);
        for (std::uint64_t n = 0; n < window; ++n) {
            if (!bad.test(n)) {
                return first + n;
            }
        }
    }
}

void close_holes(const Path& path) {
    const Descriptor file = open_target(path, O_RDWR);
    const MappedFile mapped(file, path);
    const std::string_view content = mapped.content();
    const auto messages = stored_messages(content);
    // A file without any message is none that is known here.
    if (!messages.empty() && messages != std::vector{FilePart{0, content.size()}}) {
        keep_only(file, content, messages, path);
    }
}

void add_missing_zeros(const Path& path) {
    const Descriptor file = open_target(path, O_RDWR);
    const MappedFile mapped(file, path);
    const std::uint64_t zeros = missing_zeros(mapped.content());
    if (zeros > 0) {
        set_size(file, mapped.content().size() + zeros, path);
    }
}

}  // namespace hot_backup
