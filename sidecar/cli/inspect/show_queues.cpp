#include "sidecar/cli/inspect/show_queues.hpp"

#include "sidecar/base/text.hpp"

#include <algorithm>
#include <unordered_set>

namespace hot_backup {
namespace {

constexpr std::size_t most_queues = 50;

using QueueSet = std::unordered_set<const StoredQueue*>;

QueueSet choose(const std::vector<StoredVhost>& vhosts, bool all) {
    std::vector<const StoredQueue*> queues;
    for (const auto& vhost : vhosts) {
        for (const auto& queue : vhost.queues) {
            queues.push_back(&queue);
        }
    }
    if (!all && queues.size() > most_queues) {
        // Unknown counts as none: such a queue is not among the largest.
        std::stable_sort(queues.begin(), queues.end(), [](const auto* a, const auto* b) {
            return messages_of(*a).value_or(0) > messages_of(*b).value_or(0);
        });
        queues.resize(most_queues);
    }
    return {queues.begin(), queues.end()};
}

std::string marked(bool is_estimate, const std::string& text) {
    return is_estimate ? "~" + text : text;
}

std::string count_text(const std::optional<std::uint64_t>& count, bool is_estimate) {
    return count ? marked(is_estimate, std::to_string(*count)) : "-";
}

// Where none are known to be held, all are shown as ready, which is how a restore delivers them.
bool is_held_estimated(const StoredQueue& queue) {
    return !queue.exact || (queue.unacknowledged_estimated && queue.statistics.unacknowledged > 0U);
}

// "classic v2".
std::string type_text(const StoredQueue& queue) {
    return printable(queue.type.name()) +
           (queue.version ? " v" + std::to_string(*queue.version) : "");
}

// "  (50 transient omitted)"; empty for a complete queue.
std::string gaps_text(const StoredQueue& queue) {
    std::vector<std::string> gaps;
    if (const auto& shortfall = queue.shortfall) {
        gaps.push_back(std::to_string(shortfall->expected - shortfall->found) + " missing");
    }
    if (const auto& omitted = queue.statistics.transient_omitted) {
        gaps.push_back(std::to_string(*omitted) + " transient omitted");
    }
    if (queue.statistics.unflushed) {
        gaps.emplace_back("not flushed");
    }
    return gaps.empty() ? "" : "  (" + joined(gaps, ", ") + ")";
}

// A sum of what may be unknown.
struct Total {
    std::uint64_t sum = 0;
    std::size_t known = 0;

    void add(const std::optional<std::uint64_t>& number) {
        sum += number.value_or(0);
        known += number ? 1U : 0U;
    }
};

struct Totals {
    Total messages;
    Total ready;
    Total unacknowledged;
    Total bytes;
    std::size_t estimated = 0;  // queues
    bool unacknowledged_estimated = false;
    bool bytes_estimated = false;
};

Totals totals_of(const StoredVhost& vhost) {
    Totals totals;
    for (const auto& queue : vhost.queues) {
        totals.messages.add(messages_of(queue));
        totals.ready.add(queue.statistics.ready);
        totals.unacknowledged.add(queue.statistics.unacknowledged);
        totals.bytes.add(queue.statistics.bytes);
        totals.estimated += queue.exact ? 0U : 1U;
        totals.unacknowledged_estimated |= is_held_estimated(queue);
        totals.bytes_estimated |= !queue.exact || queue.bytes_estimated;
    }
    return totals;
}

std::string describe(const StoredVhost& vhost) {
    const auto totals = totals_of(vhost);
    std::string text = plural(vhost.queues.size(), "queue", "queues");
    const auto append = [&](const Total& total, const std::string& what) {
        if (total.known > 0) {
            text += (total.known < vhost.queues.size() ? ", at least " : ", ") + what;
        }
    };
    append(
        totals.ready,
        marked(totals.estimated > 0, plural(totals.ready.sum, "message", "messages")) + " ready");
    append(
        totals.unacknowledged,
        count_text(totals.unacknowledged.sum, totals.unacknowledged_estimated) + " unacknowledged");
    append(totals.bytes, marked(totals.bytes_estimated, format_bytes(totals.bytes.sum)));
    return text;
}

void print_vhost(const StoredVhost& vhost, Output& output) {
    output.line("vhost       " + printable(vhost.name) + ": " + describe(vhost));
}

void print_estimates(const std::vector<StoredVhost>& vhosts, Output& output) {
    Estimates estimates;
    estimates.add(vhosts);
    estimates.print(output);
}

}  // namespace

std::string ready_text(const StoredQueue& queue) {
    return count_text(queue.statistics.ready, !queue.exact);
}

std::string unacknowledged_text(const StoredQueue& queue) {
    return count_text(queue.statistics.unacknowledged, is_held_estimated(queue));
}

std::string size_text(const StoredQueue& queue) {
    const auto& bytes = queue.statistics.bytes;
    return bytes ? marked(!queue.exact || queue.bytes_estimated, format_bytes(*bytes)) : "-";
}

std::string queue_row(const StoredQueue& queue) {
    return pad(ready_text(queue), 12) + pad(unacknowledged_text(queue), 10) +
           pad(size_text(queue), 10) + pad(type_text(queue), 12) +
           printable(queue.statistics.name) + gaps_text(queue);
}

void Estimates::add(const StoredQueue& queue) {
    if (!queue.exact) {
        ++queues_;
        ++by_reason_[queue.estimate_reason];
    }
}

void Estimates::add(const std::vector<StoredVhost>& vhosts) {
    for (const auto& vhost : vhosts) {
        for (const auto& queue : vhost.queues) {
            add(queue);
        }
    }
}

void Estimates::print(Output& output) const {
    constexpr std::size_t most_reasons = 5;
    if (queues_ == 0) {
        return;
    }
    output.line("estimated   " + plural(queues_, "count is", "counts are") +
                " from the broker's statistics (~)");
    std::vector<std::pair<std::string, std::size_t>> reasons(by_reason_.begin(), by_reason_.end());
    std::ranges::stable_sort(reasons,
                             [](const auto& a, const auto& b) { return a.second > b.second; });
    reasons.resize(std::min(reasons.size(), most_reasons));
    for (const auto& [reason, count] : reasons) {
        output.line("  " + plural(count, "queue", "queues") + ": " + printable(reason));
    }
    if (reasons.size() < by_reason_.size()) {
        output.line("  for the other reasons, see show --json");
    }
}

void print_vhost_totals(const std::vector<StoredVhost>& vhosts, Output& output) {
    for (const auto& vhost : vhosts) {
        print_vhost(vhost, output);
    }
    print_estimates(vhosts, output);
}

void print_vhosts(const std::vector<StoredVhost>& vhosts, bool all, Output& output) {
    const auto chosen = choose(vhosts, all);
    std::size_t total = 0;
    for (const auto& vhost : vhosts) {
        total += vhost.queues.size();
        print_vhost(vhost, output);
        const auto is_chosen = [&](const StoredQueue& queue) { return chosen.contains(&queue); };
        if (std::any_of(vhost.queues.begin(), vhost.queues.end(), is_chosen)) {
            output.line("  READY       UNACKED   SIZE      TYPE        QUEUE");
        }
        for (const auto& queue : vhost.queues) {
            if (is_chosen(queue)) {
                output.line("  " + queue_row(queue));
            }
        }
    }
    if (total > chosen.size()) {
        output.line("queues      " + std::to_string(total - chosen.size()) +
                    " more with fewer or as many messages: see --all, --vhost or --json");
    }
    print_estimates(vhosts, output);
}

OrderedJson to_json(const StoredQueue& queue) {
    const auto& known = queue.statistics;
    OrderedJson json{{"name", known.name}, {"type", queue.type.name()}};
    const auto add = [&](const char* key, const auto& number) {
        if (number) {
            json[key] = *number;
        }
    };
    add("version", queue.version);
    add("ready", known.ready);
    add("unacknowledged", known.unacknowledged);
    add("bytes", known.bytes);
    add("first_offset", known.first_offset);
    add("last_offset", known.last_offset);
    add("transient_omitted", known.transient_omitted);
    add("transient_included", known.transient_included);
    if (known.unflushed) {
        json["unflushed"] = true;
    }
    if (queue.shortfall) {
        json["shortfall"] = queue.shortfall->expected - queue.shortfall->found;
    }
    json["estimated"] = !queue.exact;
    if (!queue.exact) {
        json["estimate_reason"] = replace_invalid_utf8(queue.estimate_reason);
    }
    if (queue.unacknowledged_estimated) {
        json["unacknowledged_estimated"] = true;
    }
    if (queue.bytes_estimated) {
        json["bytes_estimated"] = true;
    }
    return json;
}

OrderedJson to_json(const std::vector<StoredVhost>& vhosts, QueueList queues) {
    auto list = OrderedJson::array();
    for (const auto& vhost : vhosts) {
        const auto totals = totals_of(vhost);
        OrderedJson json{{"name", vhost.name},
                         {"queue_count", vhost.queues.size()},
                         {"counted", totals.messages.known},
                         {"messages", totals.messages.sum},
                         {"ready", totals.ready.sum},
                         {"unacknowledged", totals.unacknowledged.sum},
                         {"bytes", totals.bytes.sum},
                         {"sized", totals.bytes.known},
                         {"estimated_queues", totals.estimated}};
        if (queues == QueueList::with) {
            json["queues"] = OrderedJson::array();
            for (const auto& queue : vhost.queues) {
                json["queues"].push_back(to_json(queue));
            }
        }
        list.push_back(std::move(json));
    }
    return list;
}

}  // namespace hot_backup
