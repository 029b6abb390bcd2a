#include "sidecar/repository/write/shared_extents.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/repository/format/file_line.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// A claim and a further pack cost more than this.
constexpr std::size_t smallest_shared = 1024;
// Each takes about 120 bytes in the coordinator's broker during the backup.
constexpr std::size_t most_claims = 400'000;

// 59 bits are one word in Erlang.
std::uint64_t claim_key(const Extent& extent) {
    return load_big_endian<8>(extent.digest.bytes.data()) >> 5U;
}

}  // namespace

std::vector<Extent> SharedExtents::store(std::span<const std::string_view> chunks,
                                         bool may_be_old) {
    std::vector<Extent> extents(chunks.size());
    for (std::size_t n = 0; n < chunks.size(); ++n) {
        extents[n] = chunks[n].size() < smallest_shared ? writer_.store(chunks[n])
                     : !peers_                          ? writer_.store_shared(chunks[n])
                               : Extent{{}, 0, chunks[n].size(), checksum(chunks[n]), nullptr};
    }
    std::vector<std::uint64_t> keys;
    for (const std::lock_guard lock(mutex_); Extent & extent : extents) {
        if (!extent.pack.text().empty()) {
            continue;
        }
        if (may_be_old && !earlier_) {
            earlier_ = peers_->read_earlier();
        }
        if (const auto* known = earlier_ ? earlier_->find(extent) : nullptr) {
            extent = *known;
        } else if (claimed_.size() < most_claims) {
            keys.push_back(claim_key(extent));
        }
    }
    std::ranges::sort(keys);
    keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
    const auto taken = keys.empty() ? keys : peers_->claim(keys);
    for (std::size_t n = 0; n < chunks.size(); ++n) {
        if (extents[n].pack.text().empty() &&
            !std::ranges::contains(taken, claim_key(extents[n]))) {
            extents[n] = writer_.store_shared(chunks[n]);
            if (!keys.empty()) {
                const std::lock_guard lock(mutex_);
                claimed_.push_back(extents[n]);
            }
        }
    }
    return extents;
}

void SharedExtents::offer(const std::function<void(std::string)>& post,
                          const std::function<void()>& after_sync) {
    constexpr std::size_t extents_in_offer = 1000;
    earlier_.reset();
    if (!claimed_.empty()) {
        writer_.offer_shared(after_sync);
    }
    while (!claimed_.empty()) {
        auto extents = OrderedJson::array();
        for (; !claimed_.empty() && extents.size() < extents_in_offer; claimed_.pop_back()) {
            extents.push_back(to_json(claimed_.back()));
        }
        post(to_line(OrderedJson{{"extents", std::move(extents)}}));
    }
}

void SharedExtents::accept(std::string_view offer) {
    const Fields fields = parse_object(offer);
    PackNames names;
    std::vector<Extent> extents;
    for (const JsonValue& extent : fields.array("extents")) {
        extents.push_back(parse_extent(Fields(extent), names));
    }
    offered_.add(std::move(extents));
}

bool SharedExtents::resolve(FileEntry& file) const {
    for (Extent& extent : file.extents) {
        if (extent.pack.text().empty()) {
            const auto* found = offered_.find(extent);
            if (found == nullptr) {
                return false;
            }
            extent = *found;
        }
    }
    return true;
}

}  // namespace hot_backup
