#include "sidecar/backup/metadata_parcel.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/checksum.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/repository/format/codec.hpp"

namespace hot_backup {
namespace {

constexpr std::size_t parcel_block_size = std::size_t{256} << 10;
constexpr std::size_t parcel_seal_size = 32;

std::string parcel_seal(std::string_view blocks) {
    Checksum sum;
    sum.update(blocks);
    return sum.digest().hex();
}

}  // namespace

void MetadataParcel::append(std::string_view bytes) {
    while (!bytes.empty() && blocks_.size() <= limit_) {
        const auto block = bytes.substr(0, parcel_block_size);
        const auto compressed = compress(block);
        append_big_endian(blocks_, block.size(), 4);
        append_big_endian(blocks_, compressed.size(), 4);
        blocks_ += compressed.empty() ? block : compressed;
        bytes.remove_prefix(block.size());
    }
}

std::string MetadataParcel::seal() && {
    if (blocks_.size() > limit_) {
        return {};
    }
    blocks_ += parcel_seal(blocks_);
    return std::move(blocks_);
}

bool is_complete_parcel(std::string_view parcel) {
    return parcel.size() >= parcel_seal_size &&
           parcel.ends_with(parcel_seal(parcel.substr(0, parcel.size() - parcel_seal_size)));
}

void unpack_parcel(std::string_view parcel, const std::function<void(std::string_view)>& consume) {
    std::string content;
    while (parcel.size() > parcel_seal_size) {
        const auto size = load_big_endian<4>(parcel.data());
        const auto compressed_size = load_big_endian<4>(parcel.data() + 4);
        const auto block = parcel.substr(8, compressed_size == 0 ? size : compressed_size);
        if (compressed_size == 0) {
            consume(block);
        } else if (size <= parcel_block_size && decompress(block, size, content)) {
            consume(content);
        } else {
            throw Error(ErrorCode::failed, "cannot decompress the metadata from another node",
                        bug_hint);
        }
        parcel.remove_prefix(8 + block.size());
    }
}

}  // namespace hot_backup
