#include "sidecar/rabbitmq/compressed_batches.hpp"

#include "sidecar/rabbitmq/stream_files.hpp"

#include <memory>
#include <span>
#include <vector>

namespace hot_backup {
namespace {

// Looks at a few bytes here and there, on and on, of a large file.
class Window {
public:
    explicit Window(const Path& path) : file_(posix_file_system().open(path)) {}

    // Valid until the next call; shorter where the file ends.
    std::string_view at(std::uint64_t offset, std::size_t size) {
        if (offset < begin_ || offset + size > begin_ + filled_) {
            begin_ = offset;
            filled_ = file_->read_at(offset, buffer_);
        }
        return std::string_view(buffer_.data(), filled_).substr(offset - begin_, size);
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
            if (bytes.size() < StreamChunkHeader::size) {
                return;
            }
            const StreamChunkHeader chunk{std::span(bytes).first<StreamChunkHeader::size>()};
            if (!chunk.has_magic) {
                return;
            }
            const auto data = position + chunk.data_offset();
            position += chunk.chunk_size();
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
            const auto entry =
                parse_stream_entry_header(window.at(position, StreamEntryHeader::longest));
            if (!entry) {
                return;
            }
            if (entry->codec.value_or(0) != 0) {
                add(entry->records, offset);
            }
            position += entry->size + entry->data_size;
            offset += entry->records;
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
