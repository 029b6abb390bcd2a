#include "sidecar/rabbitmq/compressed_batches.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/stream_files.hpp"

#include <memory>
#include <span>
#include <vector>

namespace hot_backup {
namespace {

// An entry of one message is `0:1, Length:31`, a batch of them `1:1, Compression:3, _:4,
// Messages:16, _:32, Length:32`; so many bytes follow.
constexpr std::uint64_t message_header = 4;
constexpr std::uint64_t batch_header = 11;

// Looks at a few bytes here and there, on and on, of a large file.
class Window {
public:
    explicit Window(const Path& path) : file_(posix_file_system().open(path)) {}

    // Valid until the next call; empty where the file has not so many bytes.
    std::span<const char> at(std::uint64_t offset, std::size_t size) {
        if (offset < begin_ || offset + size > begin_ + filled_) {
            begin_ = offset;
            filled_ = file_->read_at(offset, buffer_);
        }
        const auto from = static_cast<std::size_t>(offset - begin_);
        return from + size > filled_ ? std::span<const char>()
                                     : std::span<const char>(buffer_).subspan(from, size);
    }

private:
    std::unique_ptr<OpenFile> file_;
    std::vector<char> buffer_ = std::vector<char>(256 * 1024);
    std::uint64_t begin_ = 0;
    std::size_t filled_ = 0;
};

class Search {
public:
    void look_into(const Path& segment) {
        Window window(segment);
        auto position = stream_file_header;
        for (;;) {
            const auto bytes = window.at(position, StreamChunkHeader::size);
            // The last chunk may be one that is just being written.
            if (bytes.empty()) {
                return;
            }
            const StreamChunkHeader chunk(bytes.first<StreamChunkHeader::size>());
            if (!chunk.has_magic) {
                return;
            }
            const auto data = position + StreamChunkHeader::size + chunk.filter_size;
            position = data + chunk.data_size + chunk.trailer_size;
            if (chunk.has_messages) {
                look_at_entries(window, data, chunk.entries, chunk.first_offset);
            }
        }
    }

    std::optional<CompressedBatches> found() const {
        return found_.messages == 0 ? std::nullopt : std::optional(found_);
    }

private:
    void look_at_entries(Window& window, std::uint64_t position, std::uint64_t entries,
                         std::uint64_t offset) {
        for (; entries > 0; --entries) {
            const auto message = window.at(position, message_header);
            if (message.empty()) {
                return;
            }
            const auto length = load_big_endian<message_header>(&message[0]);
            if (length >> 31U == 0) {
                position += message_header + length;
                ++offset;
                continue;
            }
            const auto batch = window.at(position, batch_header);
            if (batch.empty()) {
                return;
            }
            const auto messages = load_big_endian<2>(&batch[1]);
            if ((load_big_endian<1>(&batch[0]) >> 4U & 7U) != 0) {
                add(messages, offset);
            }
            position += batch_header + load_big_endian<4>(&batch[7]);
            offset += messages;
        }
    }

    void add(std::uint64_t messages, std::uint64_t offset) {
        if (found_.messages == 0) {
            found_.first_offset = offset;
        }
        found_.messages += messages;
    }

    CompressedBatches found_;
};

}  // namespace

std::optional<CompressedBatches> find_compressed_batches(const Path& stream) {
    Search search;
    for (const auto& segment : stream_segments(stream)) {
        search.look_into(segment);
    }
    return search.found();
}

}  // namespace hot_backup
