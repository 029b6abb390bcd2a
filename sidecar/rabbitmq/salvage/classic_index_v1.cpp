#include "sidecar/rabbitmq/salvage/classic_index_v1.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/salvage/classic_message.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace hot_backup::classic_salvage {
namespace {

constexpr std::uint64_t default_segment_entries = 2048;

// What a file says about one sequence number.
struct SequenceState {
    bool is_published = false;
    bool is_delivered = false;
    bool is_acknowledged = false;
    bool is_dropped = false;  // its message is damaged
    bool is_persistent = false;
};
using SequenceStates = std::map<std::uint64_t, SequenceState>;

// One segment, or the journal.
class IndexFileCheck {
public:
    // `may_be_torn`: a crash may have interrupted a write to it.
    IndexFileCheck(NodeCheck& check, const SharedStore& shared, QueueDirectory& queue,
                   const DataFile& file, std::uint64_t sequence_limit, bool may_be_torn)
        : check_(check),
          shared_(shared),
          queue_(queue),
          file_(file),
          is_journal_(file.path.ends_with(".jif")),
          sequence_limit_(sequence_limit),
          may_be_torn_(may_be_torn),
          content_(check.data.read(file, 0, file.size)),
          written_end_(content_.find_last_not_of('\0') + 1),
          budget_(8 * content_.size()) {}

    SequenceStates run() {
        for (std::uint64_t at = 0; at < content_.size();) {
            at = step(at);
        }
        if (is_damaged_) {
            check_.data.replace(file_.path, std::move(pieces_));
        }
        return std::move(states_);
    }

private:
    using Kind = V1Entry::Kind;

    std::optional<V1Entry> whole_entry_at(std::uint64_t at) const {
        const auto entry = v1_entry_at(content_.substr(at), is_journal_);
        const bool is_sound = entry && entry->kind != Kind::invalid &&
                              entry->size() <= content_.size() - at &&
                              entry->sequence < sequence_limit_ &&
                              (entry->kind != Kind::publication || entry->id != ClassicMessageId{});
        return is_sound ? entry : std::nullopt;
    }

    // Message bodies may imitate any number of overlapping entries.
    bool spend(std::uint64_t bytes) {
        const bool is_affordable = bytes <= budget_;
        budget_ -= is_affordable ? bytes : 0;
        return is_affordable;
    }

    std::optional<MessageSummary> message_of(std::uint64_t at, const V1Entry& entry) {
        const auto term = content_.substr(at + entry.header_size, entry.term_size);
        const bool is_term = term.starts_with(message_prefix) && spend(term.size()) &&
                             size_of_term(term) == term.size();
        return is_term ? summarize_message(term) : std::nullopt;
    }

    bool is_certain_publication(std::uint64_t at) {
        const auto entry = whole_entry_at(at);
        if (!entry || entry->kind != Kind::publication) {
            return false;
        }
        if (entry->term_size == 0) {
            return shared_.contains(entry->id);
        }
        const auto message = message_of(at, *entry);
        return message && message->id == entry->id;
    }

    // Whether the entries from `at` on lead to a publication or to the end of the file.
    bool is_entry_boundary(std::uint64_t at) {
        while (at < written_end_ && spend(1)) {
            const auto entry = whole_entry_at(at);
            if (!entry || entry->kind == Kind::publication) {
                return is_certain_publication(at);
            }
            at += entry->size();
        }
        return at >= written_end_;
    }

    // Whether the file ends with the beginning of this entry, and maybe zeros.
    bool is_torn(std::uint64_t at) {
        const auto rest = content_.substr(at, std::max(written_end_, at) - at);
        const auto entry = v1_entry_at(rest, is_journal_);
        if (!entry) {
            return true;
        }
        const auto term = rest.substr(entry->header_size);
        return entry->kind == Kind::publication && entry->size() > rest.size() &&
               message_prefix.starts_with(term.substr(0, message_prefix.size())) &&
               spend(term.size()) && size_of_term(term) == 0;
    }

    void keep(std::uint64_t at, std::uint64_t size) {
        auto* last = pieces_.empty() ? nullptr : std::get_if<FileRange>(&pieces_.back());
        if (last != nullptr && last->offset + last->size == at) {
            last->size += size;
        } else {
            pieces_.emplace_back(FileRange{file_.path, at, size});
        }
    }

    // Later damage in the file is often a consequence of the first.
    void report(std::uint64_t at, const char* reason, std::string repair) {
        if (!std::exchange(is_damaged_, true)) {
            check_.findings.damage.push_back({file_.path, at, reason, std::move(repair)});
        }
    }

    // Returns whether RabbitMQ accepts the entry after the earlier ones.
    bool apply(const V1Entry& entry) {
        SequenceState& state = states_[entry.sequence];
        if (entry.kind == Kind::publication) {
            if (state.is_published && state.is_acknowledged) {
                state = {};
            }
            const bool is_first =
                !state.is_published && !state.is_delivered && !state.is_acknowledged;
            state.is_published |= is_first;
            state.is_persistent |= is_first && entry.is_persistent;
            return is_first;
        }
        if (state.is_acknowledged || (entry.kind == Kind::mark && !state.is_published)) {
            return false;
        }
        if (entry.kind == Kind::delivery || (entry.kind == Kind::mark && !state.is_delivered)) {
            return !std::exchange(state.is_delivered, true);
        }
        state.is_acknowledged = queue_.has_acknowledgements = true;
        return true;
    }

    // `message`: none if it is damaged.
    void take(std::uint64_t at, const V1Entry& entry,
              const std::optional<MessageSummary>& message) {
        if (!apply(entry)) {
            report(at, "an index entry contradicts the earlier ones", "skipped it and continued");
            queue_.loss.possible = queue_.loss.duplicates = true;
            return;
        }
        SequenceState& state = states_[entry.sequence];
        if (!message) {
            report(at, "a message is corrupt", "skipped it and continued");
            state.is_dropped = true;
        }
        if (state.is_dropped) {
            return;
        }
        // RabbitMQ does not start if a message has another id than its entry.
        const ClassicMessageId id = message->id.value_or(entry.id);
        const std::uint64_t expiry = is_impossible_expiry(entry.expiry) ? 0 : entry.expiry;
        if (id == entry.id && expiry == entry.expiry) {
            keep(at, entry.size());
            return;
        }
        report(at, "the id or the expiry time in an index entry is corrupt", "rewrote the entry");
        constexpr std::uint64_t id_to_term = 32;
        const std::uint64_t head = entry.header_size - id_to_term;
        const auto fields = std::string(id.data(), id.size()) + to_big_endian(expiry, 8);
        keep(at, head);
        pieces_.emplace_back(fields);
        keep(at + head + fields.size(), entry.size() - head - fields.size());
    }

    // Returns the offset of the next entry.
    std::uint64_t step(std::uint64_t at) {
        const auto entry = whole_entry_at(at);
        const auto message = !entry                  ? std::nullopt
                             : entry->term_size == 0 ? std::optional(MessageSummary{})
                                                     : message_of(at, *entry);
        if (entry && message) {
            take(at, *entry, message);
            return at + entry->size();
        }
        if (is_torn(at)) {
            if (!may_be_torn_ || written_end_ == 0) {
                report(at, at < written_end_ ? "the file is truncated" : "the file ends with zeros",
                       "read the preceding entries");
                queue_.loss.possible = queue_.loss.duplicates = true;
            }
            return content_.size();
        }
        if (entry && is_entry_boundary(at + entry->size()) &&
            size_of_term(content_.substr(at + entry->header_size, entry->term_size - 1)) == 0) {
            take(at, *entry, std::nullopt);
            return at + entry->size();
        }
        std::uint64_t next = at + 1;
        while (next < content_.size() && !is_certain_publication(next)) {
            ++next;
        }
        report(at, "an index entry is corrupt",
               "skipped " + std::to_string(next - at) + " bytes and continued");
        queue_.loss.possible = queue_.loss.duplicates = true;
        return next;
    }

    NodeCheck& check_;
    const SharedStore& shared_;
    QueueDirectory& queue_;
    const DataFile& file_;
    const bool is_journal_;
    const std::uint64_t sequence_limit_;
    const bool may_be_torn_;
    const std::string_view content_;  // nothing else is read while this object lives
    const std::uint64_t written_end_;
    std::uint64_t budget_;
    SequenceStates states_;
    std::vector<FilePiece> pieces_;
    bool is_damaged_ = false;
};

// What the indexes say about the number of entries in a segment.
struct SegmentSizeEvidence {
    std::uint64_t beyond_default = 0;  // publications that a default segment has no room for
    // A journal's sequence numbers would be before its queue's segments if those were larger.
    bool contradicts_legacy = false;
};

bool is_lost(const SequenceState& state) {
    return state.is_dropped && state.is_persistent && !state.is_acknowledged;
}

bool is_live(const SequenceStates& states, std::uint64_t sequence) {
    const auto found = states.find(sequence);
    return found != states.end() && found->second.is_published && !found->second.is_acknowledged;
}

void check_index_v1(NodeCheck& check, const SharedStore& shared, QueueDirectory& queue,
                    std::uint64_t segment_entries, SegmentSizeEvidence& evidence) {
    // A recovery visits every segment up to the highest sequence number.
    constexpr std::uint64_t highest_plausible = std::uint64_t{1} << 40U;
    SequenceStates journal;
    if (const auto file = check.data.find(queue.path + "/journal.jif")) {
        journal =
            IndexFileCheck(check, shared, queue, *file, highest_plausible, !queue.shutdown).run();
    }
    queue.loss.known += static_cast<std::uint64_t>(
        std::ranges::count_if(journal, [](const auto& entry) { return is_lost(entry.second); }));
    const auto segments = numbered_files(check.data, queue.path, ".idx");
    std::optional<std::uint64_t> continued;  // the segment after one that ends with a message
    for (const auto& [number, file] : segments) {
        // The journal is emptied only after its entries are in the segments.
        const bool may_be_torn = !queue.shutdown && !journal.empty();
        const auto states =
            IndexFileCheck(check, shared, queue, file, segment_entries, may_be_torn).run();
        for (const auto& [sequence, state] : states) {
            const auto later = journal.find(number * segment_entries + sequence);
            const bool is_in_journal = later != journal.end() && (later->second.is_published ||
                                                                  later->second.is_acknowledged);
            queue.loss.known += is_lost(state) && !is_in_journal ? 1U : 0U;
            evidence.beyond_default +=
                state.is_published && sequence >= default_segment_entries ? 1U : 0U;
        }
        const bool follows_gap = continued && *continued < number && is_live(states, 0) &&
                                 !journal.contains(*continued * segment_entries);
        if (!queue.shutdown && (follows_gap || (file.size == 0 && journal.empty()))) {
            queue.loss.possible = true;
            check.findings.damage.push_back(
                {queue.path + '/' + std::to_string(follows_gap ? *continued : number) + ".idx",
                 std::nullopt, follows_gap ? "the file is missing" : "the file is empty",
                 "continued with the next segment"});
        }
        continued = is_live(states, segment_entries - 1) ? std::optional(number + 1) : std::nullopt;
    }
    if (!segments.empty()) {
        queue.has_acknowledgements |= segments.front().number > 0;
        evidence.contradicts_legacy |=
            !journal.empty() &&
            journal.rbegin()->first / v1_legacy_segment_entries < segments.back().number;
    } else if (!journal.empty()) {
        queue.has_acknowledgements |= journal.begin()->first > 0;
    }
}

// A trial of the check, whose repairs and findings are discarded.
SegmentSizeEvidence segment_size_evidence(const NodeCheck& check, const SharedStore& shared,
                                          std::vector<QueueDirectory> queues) {
    RepairedDirectory view(check.data.original());
    NodeCheck trial{view, check.node, {}};
    SegmentSizeEvidence evidence;
    for (QueueDirectory& queue : queues) {
        check_index_v1(trial, shared, queue, v1_legacy_segment_entries, evidence);
    }
    return evidence;
}

// None: RabbitMQ could not read the text, or it lacks the setting.
std::optional<std::uint64_t> configured_segment_entries(std::string_view text) {
    constexpr std::string_view key = "{segment_entry_count,";
    std::string terms;
    bool is_comment = false;
    for (const char byte : text) {
        if (byte == '\0' || (byte & 0x80) != 0) {
            return std::nullopt;
        }
        is_comment = byte == '%' || (is_comment && byte != '\n');
        if (!is_comment && !std::string_view(" \t\r\n").contains(byte)) {
            terms += byte;
        }
    }
    const auto at = terms.find(key);
    if (at == std::string::npos || !terms.starts_with('{') || !terms.ends_with("}.")) {
        return std::nullopt;
    }
    std::uint64_t entries = 0;
    const auto end =
        std::from_chars(&terms[at + key.size()], terms.data() + terms.size(), entries).ptr;
    const bool is_valid = *end == '}' && entries > 0 && entries <= v1_legacy_segment_entries;
    return is_valid ? std::optional(entries) : std::nullopt;
}

}  // namespace

void check_indexes_v1(NodeCheck& check, const SharedStore& shared,
                      const std::string& vhost_directory, std::vector<QueueDirectory>& queues) {
    const std::string path = vhost_directory + "/.config";
    const auto config = check.data.find(path);
    const auto configured =
        config ? configured_segment_entries(check.data.read(*config, 0, config->size))
               : std::nullopt;
    std::uint64_t entries = configured.value_or(v1_legacy_segment_entries);
    if (!configured) {
        // Damage imitates a few publications. Larger segments have many.
        constexpr std::uint64_t most_imitated = 8;
        const auto evidence = segment_size_evidence(check, shared, queues);
        const bool is_legacy = evidence.beyond_default > most_imitated;
        // Releases before 3.8.17 have no such file, and a new vhost has an empty one at first.
        if (config ? config->size > 0 || !queues.empty()
                   : evidence.contradicts_legacy && !is_legacy) {
            entries = is_legacy ? v1_legacy_segment_entries : default_segment_entries;
            check.data.replace(path, {"{segment_entry_count, " + std::to_string(entries) + "}.\n"});
            check.findings.damage.push_back(
                {path, std::nullopt,
                 config ? "the file is not a list of settings" : "the file is missing",
                 "set segment_entry_count to " + std::to_string(entries)});
        }
    }
    SegmentSizeEvidence unused;
    for (QueueDirectory& queue : queues) {
        check_index_v1(check, shared, queue, entries, unused);
    }
}

}  // namespace hot_backup::classic_salvage
