#include "sidecar/rabbitmq/queue/transient_export.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "sidecar/rabbitmq/queue/queue_contents.hpp"

namespace hot_backup {

std::string transient_export_path(std::string_view vhost, std::string_view name) {
    return std::string(transient_kind) + '/' + hashed_directory_name(vhost) + '/' +
           hashed_directory_name(name);
}

std::vector<TransientLane> read_transient_export(DataDirectory& data, const DataFile& file) {
    enum Tag : char { end_tag, lane_tag, message_tag };
    constexpr std::uint64_t header_size = 17;
    std::vector<TransientLane> lanes;
    std::uint64_t least_sequence = 0;
    for (std::uint64_t at = 0; at + header_size <= file.size; at += header_size) {
        const auto header = data.read(file, at, header_size);
        const std::uint64_t sequence = load_big_endian<8>(&header[1]);
        const std::uint64_t size = load_big_endian<8>(&header[9]);
        if (header[0] == end_tag) {
            return lanes;
        }
        if (header[0] == lane_tag) {
            lanes.push_back({sequence});
            least_sequence = sequence;
        } else if (header[0] == message_tag && !lanes.empty() && sequence >= least_sequence &&
                   size <= UINT32_MAX) {
            lanes.back().messages.push_back(
                {sequence, at + header_size, static_cast<std::uint32_t>(size)});
            least_sequence = sequence + 1;
            at += size;
        } else {
            throw corrupt_file(file, at, "invalid record");
        }
    }
    return {};
}

}  // namespace hot_backup
