#include "sidecar/rabbitmq/stream_offsets.hpp"

#include "sidecar/rabbitmq/stream_files.hpp"

#include <array>
#include <memory>
#include <system_error>
#include <vector>

namespace hot_backup {
namespace {

namespace fs = std::filesystem;

class Segment {
public:
    explicit Segment(const Path& index)
        : index_(posix_file_system().open(index)),
          chunks_(posix_file_system().open(stream_segment_of(index))),
          chunks_size_(chunks_->status().size) {
        const auto size = index_->status().size;
        records_ =
            size < stream_file_header ? 0 : (size - stream_file_header) / stream_index_record;
    }

    std::optional<std::uint64_t> first() const {
        return records_ == 0 ? std::nullopt : std::optional(record(0).first_offset);
    }

    // Of the last record whose chunk is whole.
    std::optional<std::uint64_t> last() const {
        for (auto n = records_; n > 0; --n) {
            const auto entry = record(n - 1);
            const StreamChunkHeader chunk(read<StreamChunkHeader::size>(*chunks_, entry.place));
            if (chunk.first_offset == entry.first_offset &&
                entry.place + chunk.chunk_size() <= chunks_size_) {
                return chunk.first_offset + chunk.records - 1;
            }
        }
        return std::nullopt;
    }

private:
    StreamIndexRecord record(std::uint64_t n) const {
        const auto bytes = read<stream_index_record>(*index_, place_in_stream_index(n));
        return StreamIndexRecord(std::string_view(bytes.data(), bytes.size()));
    }

    // Zeros behind the end of the file.
    template <std::size_t size>
    static std::array<char, size> read(OpenFile& file, std::uint64_t offset) {
        std::array<char, size> bytes{};
        file.read_at(offset, bytes);
        return bytes;
    }

    std::unique_ptr<OpenFile> index_;
    std::unique_ptr<OpenFile> chunks_;
    std::uint64_t chunks_size_;
    std::uint64_t records_ = 0;
};

std::optional<StreamOffsets> offsets_of(const Path& stream) {
    const auto indexes = stream_indexes(stream);
    // The newest segment may be empty: then the last record is in the one before.
    std::optional<std::uint64_t> last;
    for (auto index = indexes.rbegin(); index != indexes.rend() && !last; ++index) {
        last = Segment(*index).last();
    }
    for (auto index = indexes.begin(); index != indexes.end() && last; ++index) {
        if (const auto first = Segment(*index).first()) {
            return StreamOffsets{*first, *last};
        }
    }
    return std::nullopt;
}

}  // namespace

std::map<std::string, std::optional<StreamOffsets>> read_stream_offsets(
    const Path& data_directory) {
    std::map<std::string, std::optional<StreamOffsets>> offsets;
    std::error_code none;
    for (fs::directory_iterator entry(data_directory / "stream", none), end; entry != end;
         ++entry) {
        if (entry->is_directory()) {
            offsets.emplace(entry->path().filename().string(), offsets_of(entry->path()));
        }
    }
    return offsets;
}

}  // namespace hot_backup
