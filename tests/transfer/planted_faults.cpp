#include "tests/transfer/planted_faults.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/queue/fifo_dispatch.hpp"
#include "sidecar/transfer/messages/queue_pages.hpp"
#include "tests/harness/rabbitmq.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace transfer_tests {
namespace {

namespace fifo = hot_backup::fifo;
using erlang::TermView;
using fifo::State;
using hot_backup::RabbitmqVersion;

// `detail`: only where the command's element at `position` is this atom or record.
ApplyEntry ignoring(std::string name, std::size_t position = 0, std::string detail = {}) {
    return [=](State& state, std::uint64_t index, TermView entry) {
        if (!entry.is_record("$usr") || !entry[2].is_record(name) ||
            !(detail.empty() || entry[2][position].is_atom(detail) ||
              entry[2][position].is_record(detail))) {
            fifo::apply_entry(state, index, entry);
        }
    };
}

// Spoils the state before each entry.
ApplyEntry spoiling(std::function<void(State&)> spoil) {
    return [=](State& state, std::uint64_t index, TermView entry) {
        spoil(state);
        fifo::apply_entry(state, index, entry);
    };
}

void move_to_back(fifo::Entries& entries, State& state) {
    for (const auto& entry : std::exchange(entries, {})) {
        state.ready[fifo::normal_priority].push_back(entry);
    }
}

void merge_priorities(State& state) {
    for (auto& [priority, lane] : state.ready) {
        if (priority != fifo::normal_priority) {
            move_to_back(lane, state);
        }
    }
    std::erase_if(state.ready, [](const auto& lane) { return lane.second.empty(); });
}

void lift_prefetch(State& state) {
    for (auto& [key, consumer] : state.consumers) {
        if (consumer.subscription.lasting) {
            consumer.credit = 1000;
        }
    }
}

}  // namespace

PlantedFaults planted_faults() {
    PlantedFaults faults{
        {"ignores acknowledgements", ignoring("settle")},
        {"ignores returns", ignoring("return")},
        {"ignores subscriptions", ignoring("checkout")},
        {"ignores cancellations", ignoring("checkout", 2, "cancel")},
        {"ignores the end of a channel", ignoring("down")},
        {"ignores policies", ignoring("update_config")},
        {"ignores prefetch", spoiling(lift_prefetch)},
        {"ignores max-length", spoiling([](State& state) { state.settings.max_length.reset(); })},
        {"ignores max-length-bytes",
         spoiling([](State& state) { state.settings.max_bytes.reset(); })},
        {"ignores the delivery limit",
         spoiling([](State& state) { state.settings.delivery_limit.reset(); })},
        {"ignores the queue's TTL",
         spoiling([](State& state) { state.settings.message_ttl.reset(); })},
        {"ignores single active consumer",
         spoiling([](State& state) { state.settings.single_active = false; })},
        {"drops the head with reject-publish",
         spoiling([](State& state) { state.settings.drop_head = !state.settings.at_least_once; })},
        {"returns messages to the back",
         spoiling([](State& state) { move_to_back(state.returned, state); })},
        {"serves consumers in reverse order",
         spoiling([](State& state) { std::ranges::reverse(state.service_queue); })}};
    const auto version = harness::tested_version();
    // From 4.0 on a checkpoint follows each purge, so a purge is hardly ever replayed.
    if (version < RabbitmqVersion{4, 0, 0}) {
        faults["ignores purges"] = ignoring("purge");
    } else {
        faults["ignores message priorities"] = spoiling(merge_priorities);
    }
    if (version < RabbitmqVersion{4, 3, 0}) {
        faults["ignores rejections"] = ignoring("discard");
        faults["ignores requeued messages"] = ignoring("requeue");
    } else {
        faults["ignores rejections"] = ignoring("modify", 4, "true");
        faults["ignores delayed retry"] = spoiling([](State& state) { state.settings.retry = {}; });
        faults["ignores consumer timeouts"] = ignoring("timeout", 1, "evaluate_consumer_timeout");
        faults["ignores the end of a grace period"] =
            ignoring("timeout", 1, "consumer_disconnected_timeout");
    }
    return faults;
}

FaultyReader::FaultyReader(hot_backup::RaLog log) : log_(std::move(log)) {
    if (const auto& snapshot = log_.snapshot()) {
        first_state_ = fifo::decode_state(TermView::of_message(log_.read_snapshot()),
                                          snapshot->machine_version, snapshot->index);
        return;
    }
    const auto config = TermView::of_message(log_.config());
    first_state_.version =
        fifo::optional_integer(config.find("initial_machine_version")).value_or(0);
    first_state_.settings =
        fifo::decode_settings(config.find("machine").value()[2], fifo::newest_version);
}

std::optional<QueueListing> FaultyReader::read(const ApplyEntry& apply) {
    auto state = first_state_;
    try {
        for (auto index = state.index + 1; index <= log_.last().second; ++index) {
            apply(state, index, TermView::of_message(log_.read(index)));
        }
        return list(std::move(state));
    } catch (const hot_backup::UnsupportedQueue&) {
        return std::nullopt;
    }
}

QueueListing FaultyReader::list(State state) {
    std::set<std::uint64_t> held;
    for (const auto& [key, consumer] : state.consumers) {
        for (const auto& [id, delivery] : consumer.deliveries) {
            held.insert(delivery.entry.index);
        }
    }
    QueueListing messages;
    for (const auto index : held) {
        messages.push_back({"unacknowledged", text_of(index)});
    }
    for (auto left = fifo::ready_count(state); left > 0; --left) {
        messages.push_back({"", text_of(fifo::take_ready(state).index)});
    }
    for (const auto& [key, entry] : state.delayed) {
        messages.push_back({"delayed", text_of(entry.index)});
    }
    for (const auto& [id, entry] : state.dead_letters.forwarded) {
        messages.push_back({"dead_letter", text_of(entry.index)});
    }
    for (const auto& entry : state.dead_letters.waiting) {
        messages.push_back({"dead_letter", text_of(entry.index)});
    }
    return messages;
}

const std::string& FaultyReader::text_of(std::uint64_t index) {
    if (!texts_.contains(index)) {
        std::string term(1, erlang::version_byte);
        term += fifo::message_in(TermView::of_message(log_.read(index))).bytes();
        const auto message = hot_backup::message_of_term(term, harness::tested_version());
        const auto page = hot_backup::read_page([&](std::uint64_t) { return message; },
                                                {.count = 1}, [] { return true; });
        texts_[index] = listed_message(page.at("messages").at(0)).text;
    }
    return texts_.at(index);
}

}  // namespace transfer_tests
