#include "sidecar/restore/queue_index_repair.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/storage/file_parts.hpp"
#include "sidecar/storage/mapped_file.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {
namespace {

constexpr std::size_t segment_head = 2;
constexpr std::size_t journal_head = 8;
constexpr std::size_t message_properties = 28;
constexpr std::size_t message_length = 4;

constexpr unsigned number_bits = 62;
constexpr std::uint64_t journal_delivery = 2;
constexpr std::uint64_t journal_acknowledgement = 3;

// The size of the entry that `rest` begins with; 0 when it is not whole.
std::size_t whole_entry(std::string_view rest, std::size_t head, bool is_message) {
    std::size_t size = head;
    if (is_message) {
        size += message_properties + message_length;
        if (size <= rest.size()) {
            size += load_big_endian<message_length>(rest.data() + size - message_length);
        }
    }
    return size <= rest.size() ? size : 0;
}

bool is_zeros(std::string_view bytes) {
    return bytes.find_first_not_of('\0') == std::string_view::npos;
}

unsigned first_two_bits(std::string_view bytes) {
    return static_cast<unsigned char>(bytes.front()) >> 6U;
}

// How much of a segment stays.
std::size_t end_of_segment(std::string_view content) {
    std::string_view rest = content;
    while (!is_zeros(rest)) {
        if (first_two_bits(rest) == 0) {
            return content.size();
        }
        const std::size_t size = whole_entry(rest, segment_head, first_two_bits(rest) > 1);
        if (size == 0) {
            break;
        }
        rest.remove_prefix(size);
    }
    return content.size() - rest.size();
}

// What a journal has of one message.
struct Journaled {
    bool message = false;
    bool delivery = false;
    bool acknowledgement = false;

    bool lacks_delivery() const { return message && !delivery; }
    bool has_only_delivery() const { return !message && !acknowledgement; }
};

// Calls `visit(bytes, kind, number)` for each entry that RabbitMQ reads. It ends at one that is not
// whole, and at one of zeros.
template <typename Visit>
void for_each_entry(std::string_view journal, const Visit& visit) {
    constexpr std::size_t shortest_message = journal_head + message_properties + message_length;
    for (std::size_t at = 0; !is_zeros(journal.substr(at, shortest_message));) {
        const std::string_view rest = journal.substr(at);
        const std::uint64_t kind = first_two_bits(rest);
        const std::size_t size = whole_entry(rest, journal_head, kind < journal_delivery);
        if (size == 0) {
            return;
        }
        const std::uint64_t head = load_big_endian<journal_head>(rest.data());
        visit(FilePart{at, size}, kind, head - (kind << number_bits));
        at += size;
    }
}

std::string delivery_of(std::uint64_t number) {
    return to_big_endian(journal_delivery << number_bits | number, journal_head);
}

}  // namespace

void repair_index_segment(const Path& segment) {
    const Descriptor file = open_target(segment, O_RDWR);
    const MappedFile mapped(file, segment);
    const std::size_t end = end_of_segment(mapped.content());
    if (end < mapped.content().size()) {
        set_size(file, end, segment);
    }
}

void repair_index_journal(const Path& journal) {
    const Descriptor file = open_target(journal, O_RDWR);
    const MappedFile mapped(file, journal);
    std::map<std::uint64_t, Journaled> messages;
    for_each_entry(mapped.content(), [&](FilePart, std::uint64_t kind, std::uint64_t number) {
        Journaled& found = messages[number];
        found.message |= kind < journal_delivery;
        found.delivery |= kind == journal_delivery;
        found.acknowledgement |= kind == journal_acknowledgement;
    });

    std::vector<FilePart> kept(1);
    for_each_entry(mapped.content(), [&](FilePart entry, std::uint64_t, std::uint64_t number) {
        if (messages.at(number).has_only_delivery()) {
            return;
        }
        if (kept.back().offset + kept.back().size == entry.offset) {
            kept.back().size += entry.size;
        } else {
            kept.push_back(entry);
        }
    });
    std::string deliveries;
    for (const auto& [number, found] : messages) {
        deliveries += found.lacks_delivery() ? delivery_of(number) : "";
    }
    if (!deliveries.empty() || kept.front().size != mapped.content().size()) {
        write_at(file, deliveries, keep_only(file, mapped.content(), kept, journal), journal);
    }
}

}  // namespace hot_backup
