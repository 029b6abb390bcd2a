#include "sidecar/transfer/messages/message_spool.hpp"

#include "sidecar/base/interrupt.hpp"

#include <array>

namespace hot_backup {
namespace {

// A spooled message consists of the sizes of these fields, then their bytes.
constexpr std::array message_parts{&Message::exchange, &Message::routing_key, &Message::properties,
                                   &Message::body};
using PartSizes = std::array<std::uint64_t, message_parts.size()>;

}  // namespace

std::optional<Message> MessageSpool::read(std::uint64_t position) {
    while (offsets_.size() <= position) {
        throw_if_interrupted();
        const auto message = source_->next();
        if (!message) {
            return std::nullopt;
        }
        append(*message);
    }
    auto offset = offsets_[position];
    PartSizes sizes{};
    offset += file_->read_at(offset, {reinterpret_cast<char*>(sizes.data()), sizeof sizes});
    Message message;
    for (std::size_t n = 0; n < sizes.size(); ++n) {
        std::string& part = message.*message_parts[n];
        part.resize(sizes[n]);
        offset += file_->read_at(offset, part);
    }
    return message;
}

void MessageSpool::append(const Message& message) {
    std::string record;
    for (const auto part : message_parts) {
        const std::uint64_t size = (message.*part).size();
        record.append(reinterpret_cast<const char*>(&size), sizeof size);
    }
    for (const auto part : message_parts) {
        record += message.*part;
    }
    file_->append(record);
    offsets_.push_back(size_);
    size_ += record.size();
}

}  // namespace hot_backup
