#include "sidecar/rabbitmq/queue/transient_export.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"
#include "sidecar/rabbitmq/queue/sequence_ranges.hpp"

namespace hot_backup {

std::string transient_export_path(std::string_view vhost, std::string_view name) {
    return std::string(transient_kind) + '/' + hashed_directory_name(vhost) + '/' +
           hashed_directory_name(name);
}

std::string transient_header(TransientTag tag, std::uint64_t sequence, std::uint64_t size) {
    return std::string(1, tag) + to_big_endian(sequence, 8) + to_big_endian(size, 8);
}

std::vector<TransientLane> read_transient_export(DataDirectory& data, const DataFile& file) {
    std::vector<TransientLane> lanes;
    std::optional<SequenceRanges> live;  // of the last lane. None: all its messages are
    std::uint64_t least_sequence = 0;
    for (std::uint64_t at = 0; at + transient_header_size <= file.size;) {
        const auto header = data.read(file, at, transient_header_size);
        const char tag = header[0];
        const std::uint64_t sequence = load_big_endian<8>(&header[1]);
        const std::uint64_t size = load_big_endian<8>(&header[9]);
        const std::uint64_t payload = at + transient_header_size;
        const bool fits_lane = !lanes.empty() && size <= UINT32_MAX;
        if (tag == transient_end_tag) {
            return lanes;
        }
        if (tag == transient_lane_tag && size == 0) {
            lanes.push_back({sequence});
            live.reset();
            least_sequence = sequence;
        } else if (tag == transient_live_tag && fits_lane && size <= file.size - payload) {
            live.emplace(data.read(file, payload, size));
        } else if (tag == transient_message_tag && fits_lane && sequence >= least_sequence) {
            if (!live || live->contains(sequence)) {
                lanes.back().messages.push_back(
                    {sequence, payload, static_cast<std::uint32_t>(size)});
            }
            least_sequence = sequence + 1;
        } else {
            throw corrupt_file(file, at, "invalid record");
        }
        at = payload + size;
    }
    return {};
}

}  // namespace hot_backup
