#include "sidecar/rabbitmq/salvage/stream_check.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/salvage/classic_shutdown.hpp"
#include "sidecar/rabbitmq/salvage/stream_names.hpp"
#include "sidecar/rabbitmq/salvage/stream_scan.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::uint64_t no_offset_limit = std::numeric_limits<std::uint64_t>::max();
// A power cut ends a file after a whole write, or after a whole sector.
constexpr std::uint64_t stream_sector = 512;

// A missing file has the size 0.
struct SegmentFiles {
    std::uint64_t number = 0;
    DataFile segment;
    DataFile index;

    bool is_empty() const {
        return segment.size <= stream_file_header && index.size < place_in_stream_index(1);
    }
};

SegmentFiles segment_files(const DataDirectory& data, const std::string& directory,
                           std::uint64_t number) {
    constexpr std::size_t width = 20;
    const std::string digits = std::to_string(number);
    const auto file = [&](const char* suffix) {
        const auto path =
            directory + '/' + std::string(width - digits.size(), '0') + digits + suffix;
        return data.find(path).value_or(DataFile{path, 0});
    };
    return {number, file(".segment"), file(".index")};
}

std::string_view stream_bytes(DataDirectory& data, const DataFile& file, std::uint64_t offset,
                              std::uint64_t size) {
    return offset < file.size ? data.read(file, offset, size) : std::string_view();
}

bool has_only_zeros_from(DataDirectory& data, const DataFile& file, std::uint64_t offset) {
    constexpr std::uint64_t step = std::uint64_t{1} << 20U;
    for (; offset < file.size; offset += step) {
        if (data.read(file, offset, step).find_first_not_of('\0') != std::string_view::npos) {
            return false;
        }
    }
    return true;
}

bool has_later_stream_version(DataDirectory& data, const DataFile& file, std::string_view header) {
    const auto found = stream_bytes(data, file, 0, stream_file_header);
    return found.size() == header.size() &&
           found.starts_with(header.substr(0, header.size() - 1)) && found.back() > header.back();
}

// Builds a segment and its index from the chunks of the original.
class SegmentBuilder {
public:
    explicit SegmentBuilder(std::string path) : path_(std::move(path)) {}

    void add(const ScannedChunk& chunk) {
        const StreamChunkHeader& header = chunk.header;
        std::uint64_t replaced = 0;
        if (chunk.bad_header || chunk.bad_trailer) {
            pieces_.emplace_back(header.bytes());
            replaced = StreamChunkHeader::size;
        }
        const FileRange range{path_, chunk.place + replaced, header.chunk_size() - replaced};
        auto* const last = std::get_if<FileRange>(&pieces_.back());
        if (last != nullptr && last->offset + last->size == range.offset) {
            last->size += range.size;
        } else {
            pieces_.emplace_back(range);
        }
        index(header);
    }

    // Spans the offsets from `first` to before `end`. Time and epoch never decrease in a stream, so
    // they are those of a neighbor.
    void fill(std::uint64_t first, std::uint64_t end, StreamChunkHeader neighbor) {
        constexpr int most_chunks = 1000;
        const std::string empty_entry = to_big_endian(0, 4);
        neighbor.type = StreamChunkType::tracking;
        neighbor.entries = 1;
        neighbor.checksum = crc32_of(empty_entry);
        neighbor.data_size = empty_entry.size();
        neighbor.filter_size = neighbor.trailer_size = 0;
        for (int n = 0; n < most_chunks && first < end; ++n, first += neighbor.records) {
            neighbor.first_offset = first;
            neighbor.records = std::min(end - first, most_chunk_records);
            pieces_.emplace_back(neighbor.bytes() + empty_entry);
            index(neighbor);
        }
    }

    const std::vector<FilePiece>& pieces() const { return pieces_; }
    const std::string& index() const { return index_; }

private:
    void index(const StreamChunkHeader& header) {
        index_ += header.index_record(size_);
        size_ += header.chunk_size();
    }

    std::string path_;
    std::vector<FilePiece> pieces_{std::string(stream_segment_header)};
    std::string index_{stream_index_header};
    std::uint64_t size_ = stream_file_header;
};

// What the checks of a stream's segments share.
struct CheckedStream {
    NodeCheck& check;
    std::string directory;
    QueueLoss& loss;
    bool stopped_cleanly = false;
    std::optional<StreamChunkHeader> last_chunk = {};
};

class SegmentCheck {
public:
    // `limit` is the number of the next segment.
    SegmentCheck(CheckedStream& stream, const SegmentFiles& files, std::uint64_t limit,
                 bool is_oldest)
        : stream_(stream),
          data_(stream.check.data.original()),
          files_(files),
          limit_(limit),
          is_oldest_(is_oldest),
          scan_(data_, files.segment, files.index, files.number, limit),
          builder_(files.segment.path),
          offset_(files.number) {}

    void run() {
        while (const auto chunk = scan_.next()) {
            if (is_half_written(*chunk)) {
                break;
            }
            add(*chunk);
        }
        // Retention deletes the index of the oldest segment first, and older releases never come
        // back for the segment.
        const bool may_be_expired = is_oldest_ && !is_newest() && !data_.find(files_.index.path);
        if (may_be_expired && offset_ != limit_ && place_ == files_.segment.size) {
            return;
        }
        check_end();
        check_file_header();
        const bool rebuild_index = check_index(may_be_expired);
        if (segment_damaged_) {
            stream_.check.data.replace(files_.segment.path, builder_.pieces());
        }
        if (segment_damaged_ || rebuild_index) {
            stream_.check.data.replace(files_.index.path, {builder_.index()});
        }
    }

private:
    bool is_newest() const { return limit_ == no_offset_limit; }
    bool may_be_torn() const { return is_newest() && !stream_.stopped_cleanly; }

    // The last write, which ended in the trailer and has no index record.
    bool is_half_written(const ScannedChunk& chunk) {
        const auto header = chunk.bad_trailer ? scan_.header_at(place_, offset_) : std::nullopt;
        return header && may_be_torn() && scan_.record_at(place_) == nullptr &&
               chunk.place == place_ && place_ + header->chunk_size() > files_.segment.size &&
               files_.index.size == builder_.index().size();
    }

    void report(const std::string& path, std::optional<std::uint64_t> place, std::string reason,
                std::string repair) {
        stream_.check.findings.damage.push_back(
            {path, place, std::move(reason), std::move(repair)});
    }

    void report_segment(std::optional<std::uint64_t> place, std::string reason,
                        std::string repair) {
        constexpr std::size_t most_reports = 100;
        segment_damaged_ = true;
        if (++reports_ <= most_reports) {
            report(files_.segment.path, place, std::move(reason), std::move(repair));
        }
    }

    void add(const ScannedChunk& chunk) {
        const StreamChunkHeader& header = chunk.header;
        if (chunk.place != place_ || header.first_offset != offset_) {
            count_lost(scan_.records_from(place_, offset_, chunk.place), header.first_offset);
            report_segment(place_, "a chunk has a wrong header, size or checksum",
                           "skipped " + std::to_string(chunk.place - place_) +
                               " bytes and continued" + lost_offsets(header.first_offset));
            builder_.fill(offset_, header.first_offset, stream_.last_chunk.value_or(header));
        }
        if (chunk.bad_header) {
            report_segment(chunk.place, "the header of an intact chunk is wrong", "corrected it");
        }
        if (chunk.bad_trailer) {
            report_segment(chunk.place, "the trailer of an intact chunk is malformed",
                           "kept the messages, without the publishers' sequence numbers");
        }
        const StreamIndexRecord* const record = scan_.record_at(chunk.place);
        lacks_records_ |= record == nullptr || record->first_offset != header.first_offset;
        builder_.add(chunk);
        place_ = chunk.end;
        offset_ = chunk.end_offset();
        stream_.last_chunk = header;
    }

    std::string lost_offsets(std::uint64_t end) const {
        return end <= offset_ ? ""
                              : "; the offsets " + std::to_string(offset_) + " to " +
                                    std::to_string(end - 1) + " remain unused";
    }

    // The offsets up to `end`, less those that the index shows to be tracking.
    void count_lost(std::span<const StreamIndexRecord> records, std::uint64_t end) {
        const auto tracking = static_cast<std::uint64_t>(
            std::ranges::count(records, false, &StreamIndexRecord::has_messages));
        stream_.loss.known += end - offset_ - std::min(tracking, end - offset_);
        // Consumers resume from an older stored offset.
        stream_.loss.duplicates |= tracking > 0 && is_newest();
    }

    void check_end() {
        const auto listed = scan_.records_from(place_, offset_, no_offset_limit);
        const bool has_rest = place_ < files_.segment.size;
        if (listed.empty() && !has_rest && (is_newest() || offset_ >= limit_)) {
            return;
        }
        std::uint64_t end = is_newest() ? offset_ : std::max(limit_, offset_);
        if (is_newest() && !listed.empty()) {
            end = listed.back().first_offset + 1;
            stream_.loss.possible |= listed.back().has_messages;
        }
        count_lost(listed, end);
        if (may_be_torn() && is_torn(listed.size())) {
            torn_records_ = listed.size();
            // Without its record, nothing shows that the chunk was never confirmed.
            stream_.loss.possible |= lacks_records_ || files_.index.size < stream_file_header;
            return;
        }
        stream_.loss.possible |= is_newest() && listed.empty();
        if (files_.segment.size == 0) {
            report_segment(std::nullopt, absence_of(files_.segment),
                           "wrote an empty segment" + lost_offsets(end));
        } else if (has_rest) {
            report_segment(place_, "a chunk has a wrong header, size or checksum",
                           "skipped the last " + std::to_string(files_.segment.size - place_) +
                               " bytes" + lost_offsets(end));
        } else {
            report_segment(place_, "the chunks or segments that follow are missing",
                           "continued without them" + lost_offsets(end));
        }
        // Osiris would begin an empty stream at 0, whatever its segment is named.
        const bool stays_empty = end == files_.number && end > 0;
        builder_.fill(offset_, end + (stays_empty ? 1 : 0), neighbor_of(listed));
    }

    StreamChunkHeader neighbor_of(std::span<const StreamIndexRecord> listed) const {
        StreamChunkHeader header = stream_.last_chunk.value_or(
            StreamChunkHeader(std::array<char, StreamChunkHeader::size>{}));
        if (!listed.empty()) {
            header.time = listed.back().time;
            header.epoch = listed.back().epoch;
        }
        header.epoch = std::max<std::uint64_t>(header.epoch, 1);
        return header;
    }

    // Whether a crash explains what follows the last intact chunk.
    bool is_torn(std::size_t listed_chunks) {
        const DataFile& file = files_.segment;
        if (stream_bytes(data_, file, 0, stream_file_header) != stream_segment_header) {
            return false;
        }
        const auto header = scan_.header_at(place_, offset_);
        const auto last_byte =
            place_ + (header ? header->chunk_size() : StreamChunkHeader::size) - 1;
        if (place_ == file.size || last_byte < file.size) {
            return has_only_zeros_from(data_, file,
                                       last_byte - (header ? header->trailer_size : 0));
        }
        return listed_chunks <= 1 || file.size % stream_sector == 0;
    }

    std::string absence_of(const DataFile& file) const {
        return data_.find(file.path) ? "the file is empty" : "the file is missing";
    }

    void check_file_header() {
        if (!(segment_damaged_ && place_ == stream_file_header) &&
            stream_bytes(data_, files_.segment, 0, stream_file_header) != stream_segment_header) {
            report_segment(0, "the file header is invalid", "corrected it");
        }
    }

    // Returns whether the index has to be rebuilt.
    bool check_index(bool may_be_expired) {
        const DataFile& file = files_.index;
        const std::string& wanted = builder_.index();
        const auto found = stream_bytes(data_, file, 0, wanted.size());
        const auto same =
            static_cast<std::uint64_t>(std::ranges::mismatch(found, wanted).in1 - found.begin());
        if (same < stream_file_header) {
            if (file.size > 0) {
                report_index(0, "the file header is invalid");
            } else if (!may_be_expired) {
                report_index(std::nullopt, absence_of(file));
            }
            return true;
        }
        const std::uint64_t correct = (same - stream_file_header) / stream_index_record;
        const std::uint64_t place = place_in_stream_index(correct);
        if (segment_damaged_) {
            if (lacks_records_) {
                report_index(std::nullopt, "records are wrong or missing");
            }
            return true;
        }
        if (same == wanted.size()) {
            const std::uint64_t rest = place_in_stream_index(correct + torn_records_);
            // Recovery drops a partial record, and zeros.
            if (rest + stream_index_record > file.size || has_only_zeros_from(data_, file, rest)) {
                return false;
            }
            report_index(rest, "a record belongs to no chunk");
            stream_.loss.possible |= is_newest();
            return true;
        }
        const bool lacks_one = wanted.size() - place == stream_index_record;
        const bool ends_early = has_only_zeros_from(data_, file, same);
        if (!may_be_torn() || !ends_early ||
            !(lacks_one || same < file.size || file.size == place ||
              file.size % stream_sector == 0)) {
            report_index(place, ends_early ? "the last records are missing"
                                           : "a record does not match its chunk");
            return true;
        }
        // A chunk is written before its record, and confirmed after it.
        return !(lacks_one && file.size == place);
    }

    void report_index(std::optional<std::uint64_t> place, std::string reason) {
        report(files_.index.path, place, std::move(reason), "rebuilt the index from the segment");
    }

    CheckedStream& stream_;
    DataDirectory& data_;
    const SegmentFiles& files_;
    std::uint64_t limit_;
    bool is_oldest_;
    SegmentScan scan_;
    SegmentBuilder builder_;
    std::uint64_t place_ = stream_file_header;  // behind the last intact chunk
    std::uint64_t offset_;                      // likewise
    std::uint64_t torn_records_ = 0;
    std::size_t reports_ = 0;
    bool segment_damaged_ = false;
    bool lacks_records_ = false;
};

void check_stream(CheckedStream stream) {
    RepairedDirectory& view = stream.check.data;
    DataDirectory& data = view.original();
    std::set<std::uint64_t> numbers;
    for (const char* suffix : {".segment", ".index"}) {
        for (const auto& file : numbered_files(data, stream.directory, suffix)) {
            numbers.insert(file.number);
        }
    }
    std::vector<SegmentFiles> segments;
    std::vector<SegmentFiles> empty;  // as a crash leaves them; see restore/stream_repair.hpp
    for (const std::uint64_t number : numbers) {
        auto files = segment_files(data, stream.directory, number);
        if (has_later_stream_version(data, files.segment, stream_segment_header) ||
            has_later_stream_version(data, files.index, stream_index_header)) {
            return;
        }
        (files.is_empty() ? empty : segments).push_back(std::move(files));
    }
    for (std::size_t n = 0; n < segments.size(); ++n) {
        const auto limit = n + 1 < segments.size() ? segments[n + 1].number : no_offset_limit;
        SegmentCheck(stream, segments[n], limit, n == 0).run();
    }
    // Within a gap that has been filled they would mislead a reader that seeks an offset.
    for (const auto& files : empty) {
        const auto later =
            std::ranges::upper_bound(segments, files.number, {}, &SegmentFiles::number);
        if (later != segments.begin() && !view.is_unchanged(std::prev(later)->segment.path)) {
            view.remove(files.segment.path);
            view.remove(files.index.path);
        }
    }
}

}  // namespace

void check_streams(NodeCheck& check) {
    constexpr std::string_view top = "stream/";
    std::set<std::string> directories;
    for (const auto& file : check.data.list("stream")) {
        const auto end = file.path.find('/', top.size());
        if (end != std::string::npos &&
            (file.path.ends_with(".segment") || file.path.ends_with(".index"))) {
            directories.insert(file.path.substr(top.size(), end - top.size()));
        }
    }
    if (directories.empty()) {
        return;
    }
    const bool stopped_cleanly =
        std::ranges::any_of(check.data.original().list("msg_stores"), [&](const DataFile& file) {
            return classic_salvage::proves_clean_shutdown(check.data.original(), file);
        });
    for (auto& queue : name_streams(check, directories)) {
        check_stream({check, std::string(top) + queue.stream, queue.loss, stopped_cleanly});
        check.findings.queues.push_back(std::move(queue));
    }
}

}  // namespace hot_backup
