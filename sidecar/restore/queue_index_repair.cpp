#include "sidecar/restore/queue_index_repair.hpp"

#include "sidecar/rabbitmq/queue/classic_format.hpp"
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

// The number of bytes of a segment to keep.
std::size_t end_of_segment(std::string_view content) {
    std::string_view rest = content;
    while (!is_all_zeros(rest)) {
        if (v1_kind_of(rest.front(), false) == V1Entry::Kind::invalid) {
            return content.size();
        }
        const auto entry = v1_entry_at(rest, false);
        if (!entry || entry->size() > rest.size()) {
            break;
        }
        rest.remove_prefix(entry->size());
    }
    return content.size() - rest.size();
}

// The journal's entries for one message.
struct Journaled {
    bool message = false;
    bool delivery = false;
    bool acknowledgement = false;

    bool lacks_delivery() const { return message && !delivery; }
    bool has_only_delivery() const { return !message && !acknowledgement; }
};

// Calls `visit(bytes, kind, number)` for each entry that RabbitMQ reads. Stops at an incomplete or
// all-zero entry.
template <typename Visit>
void for_each_entry(std::string_view journal, const Visit& visit) {
    for (std::size_t at = 0; !is_all_zeros(journal.substr(at, V1Entry::longest_header));) {
        const auto entry = v1_entry_at(journal.substr(at), true);
        if (!entry || entry->size() > journal.size() - at) {
            return;
        }
        visit(FilePart{at, entry->size()}, entry->kind, entry->sequence);
        at += entry->size();
    }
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
    for_each_entry(mapped.content(), [&](FilePart, V1Entry::Kind kind, std::uint64_t number) {
        Journaled& found = messages[number];
        found.message |= kind == V1Entry::Kind::publication;
        found.delivery |= kind == V1Entry::Kind::delivery;
        found.acknowledgement |= kind == V1Entry::Kind::acknowledgement;
    });

    std::vector<FilePart> kept(1);
    for_each_entry(mapped.content(), [&](FilePart entry, V1Entry::Kind, std::uint64_t number) {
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
        deliveries += found.lacks_delivery() ? v1_journal_delivery(number) : "";
    }
    if (!deliveries.empty() || kept.front().size != mapped.content().size()) {
        write_at(file, deliveries, keep_only(file, mapped.content(), kept, journal), journal);
    }
}

}  // namespace hot_backup
