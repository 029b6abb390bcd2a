#include "sidecar/backup/queue_capture.hpp"

#include "sidecar/backup/transient_file.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/repository/file_reader.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

// The guarantee depends on the first flush. The other nodes of a cluster may wait for later ones.
constexpr std::chrono::seconds first_flush_timeout{10};
constexpr std::chrono::seconds later_census_timeout{1};

std::string describe_some(const std::vector<QueueName>& queues) {
    constexpr std::size_t most_named = 5;
    std::vector<std::string> names;
    for (std::size_t n = 0; n < std::min(queues.size(), most_named); ++n) {
        names.push_back(replace_invalid_utf8(describe(queues[n])));
    }
    const auto others = queues.size() - names.size();
    return joined(names, ", ") + (others > 0 ? " and " + std::to_string(others) + " more" : "");
}

std::string export_failure_text(const std::string& code) {
    if (code == "old_release") {
        return "that needs RabbitMQ 3.13 or later";
    }
    if (code == "low_memory") {
        return "the node is too close to its memory high watermark";
    }
    return code == "unknown_state" ? "the plugin cannot read this kind of classic queue"
                                   : "no response in time";
}

std::optional<std::uint64_t> unless_zero(std::uint64_t number) {
    return number > 0 ? std::optional(number) : std::nullopt;
}

// A process that has had no arrival, and holds as many messages, holds the same ones.
std::optional<FileState> export_state(const OwnCount& count) {
    if (!count.run) {
        return std::nullopt;
    }
    return FileState{.device = *count.run,
                     .mtime_ns = count.arrivals,
                     .ctime_ns = count.persistent + count.transient};
}

// Offers nothing if the parent's table is unreadable: the export is then complete by itself.
std::vector<erlang::Term> offer_earlier_chunks(const Repository& repository,
                                               const FileEntry& earlier, TransientFile& file) {
    std::vector<erlang::Term> held;
    if (earlier.extents.size() < 2 || !are_reusable({&earlier.extents.back(), 1})) {
        return held;
    }
    try {
        ExtentReader reader(repository, {});
        for (const auto& lane :
             file.offer_chunks(reader.read(earlier.path, earlier.extents.back()))) {
            held.push_back(erlang::binary(lane));
        }
    } catch (const Error&) {
        throw_if_interrupted();
    }
    return held;
}

// A queue that hibernated again after the export of its transient messages was counted by that.
QueueStatisticsFile::OwnCounts count_included(const Census& flushed,
                                              const std::map<QueueName, OwnCount>& exported) {
    QueueStatisticsFile::OwnCounts counts;
    for (const auto& [name, queue] : flushed.queues) {
        auto& count = counts[name];
        if (const auto found = exported.find(name); found != exported.end()) {
            count = queue.count.value_or(found->second).persistent + found->second.transient;
        } else if (queue.count) {
            count = queue.count->persistent;
        }
    }
    return counts;
}

}  // namespace

void QueueCapture::flush() {
    if (!flushed_) {
        if (with_transient_) {
            store_transient();
        }
        const auto begin = CreationLog::Clock::now();
        flushed_ = take_census(broker_, CensusMode::flush, first_flush_timeout);
        log_.flushed(begin);
        // After a timeout, the flush of the other queues is seconds old.
        if (std::ranges::all_of(flushed_->queues,
                                [](const auto& queue) { return queue.second.responded; })) {
            return;
        }
    }
    auto census = take_census(broker_, CensusMode::flush, later_census_timeout);
    // An earlier flush of this backup still satisfies the guarantee.
    for (auto& [name, queue] : census.queues) {
        if (!queue.responded) {
            queue = flushed_->queues[name];
        }
    }
    flushed_ = std::move(census);
}

void QueueCapture::store_transient() {
    transient_read_ = now();
    const auto census = take_census(broker_, CensusMode::count, first_flush_timeout);
    for (const auto& [name, queue] : census.queues) {
        if (queue.classic && !queue.responded) {
            transient_failed_[name] = export_failure_text("no_answer");
        } else if (queue.classic && (!queue.count || queue.count->transient > 0)) {
            store_transient(name, queue.count);
            const auto stored = transient_stored_.find(name);
            if (queue.dead_letters && stored != transient_stored_.end() &&
                stored->second.transient > 0) {
                dead_lettered_at_export_ = census.dead_lettered;
            }
        }
    }
}

void QueueCapture::store_transient(const QueueName& queue, const std::optional<OwnCount>& count) {
    const auto path = transient_export_path(queue.vhost, queue.name);
    const FileEntry* earlier = earlier_.find ? earlier_.find(path) : nullptr;
    // A reverted or cloned machine may have other messages under the same numbers.
    const bool is_comparable = earlier != nullptr && earlier_.trusted && earlier->state;
    if (is_comparable && count && export_state(*count) == earlier->state &&
        are_reusable(earlier->extents)) {
        writer_.add_entry(*earlier);
        transient_stored_[queue] = *count;
    } else if (!export_transient(queue, earlier, is_comparable)) {
        export_transient(queue, earlier, false);
    }
}

bool QueueCapture::export_transient(const QueueName& queue, const FileEntry* earlier,
                                    bool reuse_chunks) {
    TransientFile file(earlier, [&](std::string_view bytes) { return writer_.store(bytes); });
    Broker::Pairs request{{"vhost", erlang::binary(queue.vhost)},
                          {"queue", erlang::binary(queue.name)}};
    if (reuse_chunks) {
        request.emplace_back("run", erlang::integer(earlier->state->device));
        request.emplace_back(
            "held", erlang::list(offer_earlier_chunks(writer_.repository(), *earlier, file)));
    }
    std::optional<OwnCount> count;
    broker_.stream_maps("transient_stream", std::move(request), [&](const erlang::Map& map) {
        const MapFields item("transient messages", map);
        if (item.find("data")) {
            file.append(item.text("data"));
        } else if (item.find("failed")) {
            transient_failed_[queue] = export_failure_text(item.atom("failed"));
        } else {
            count = own_count_of(item);
        }
    });
    if (!count) {
        transient_failed_.try_emplace(queue, export_failure_text("no_answer"));
        return true;
    }
    auto extents = file.finish();
    if (!extents) {
        return false;
    }
    if (!extents->empty()) {
        FileEntry entry;
        entry.path = transient_export_path(queue.vhost, queue.name);
        entry.kind = transient_kind;
        entry.size = total_size(*extents);
        entry.extents = std::move(*extents);
        entry.state = export_state(*count);
        writer_.add_entry(std::move(entry));
    }
    transient_stored_[queue] = *count;
    return true;
}

void QueueCapture::count_after_pause() {
    after_ = take_census(broker_, CensusMode::count, later_census_timeout);
}

OwnCount QueueCapture::held_at_pause(const QueueName& queue, const OwnCount& before) const {
    const auto after = after_.queues.find(queue);
    return after != after_.queues.end() && after->second.count
               ? held_throughout(before, *after->second.count)
               : OwnCount{};
}

Coverage QueueCapture::conclude(std::optional<std::uint64_t> unsettled,
                                QueueStatisticsFile& statistics,
                                std::vector<std::string>& warnings) const {
    Coverage coverage{.transient_requested = with_transient_, .transient_read = transient_read_};
    const auto since = [&](std::uint64_t before) {
        return after_.dead_lettered - std::min(after_.dead_lettered, before);
    };
    const auto recent = since(flushed_->dead_lettered);
    coverage.dead_letters_at_risk =
        dead_lettered_at_export_ ? since(*dead_lettered_at_export_) : unsettled.value_or(recent);
    coverage.dead_letters_validated = unsettled == 0U && coverage.dead_letters_at_risk == 0;
    std::vector<QueueName> unflushed;
    std::map<std::string, std::vector<QueueName>> unread;  // by reason
    for (const auto& [name, queue] : flushed_->queues) {
        const auto count = queue.count.value_or(OwnCount{});
        if (count.persistent > 0) {
            auto& recorded = statistics.of(name);
            recorded.held_persistent = count.persistent;
            recorded.expected = unless_zero(held_at_pause(name, count).persistent);
        }
        if (queue.classic && !queue.responded) {
            statistics.of(name).unflushed = true;
            unflushed.push_back(name);
        }
        const auto failure = transient_failed_.find(name);
        if (!queue.classic || (with_transient_ && failure == transient_failed_.end())) {
            continue;
        }
        coverage.uncounted_queues += queue.responded && !queue.count ? 1U : 0U;
        const bool is_unread = with_transient_ && (!queue.count || count.transient > 0);
        if (count.transient > 0 || is_unread) {
            statistics.of(name).transient_omitted = unless_zero(count.transient);
            coverage.add_omitted({replace_invalid_utf8(name.vhost), replace_invalid_utf8(name.name),
                                  count.transient});
        }
        if (is_unread) {
            unread[failure->second].push_back(name);
        }
    }
    for (const auto& [name, count] : transient_stored_) {
        if (count.transient > 0) {
            auto& recorded = statistics.of(name);
            recorded.transient_included = count.transient;
            recorded.expected_transient = unless_zero(held_at_pause(name, count).transient);
            coverage.transient_included += count.transient;
        }
    }
    coverage.included = statistics.total_with(count_included(*flushed_, transient_stored_));
    coverage.unflushed_queues = unflushed.size();
    if (!unflushed.empty()) {
        warnings.push_back(describe_some(unflushed) +
                           " did not respond to the flush in time: the backup may lack messages "
                           "that were published without confirms, and contain acknowledged ones. "
                           "Check the node's load, and create another backup");
    }
    for (const auto& [reason, queues] : unread) {
        warnings.push_back("cannot back up the transient messages of " + describe_some(queues) +
                           ": " + reason);
    }
    return coverage;
}

std::map<QueueName, QuorumDepth> QueueCapture::quorum_depths() const {
    std::map<QueueName, QuorumDepth> depths;
    for (const auto& [name, queue] : flushed_->queues) {
        const auto found = after_.queues.find(name);
        if (queue.classic || !queue.count || found == after_.queues.end()) {
            continue;
        }
        const auto& after = found->second.count;
        if (after && after->process == queue.count->process) {
            depths[name] = {queue.count->arrivals, queue.count->persistent};
        }
    }
    return depths;
}

}  // namespace hot_backup
