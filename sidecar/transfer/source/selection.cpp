#include "sidecar/transfer/source/selection.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/nearest.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/records.hpp"
#include "sidecar/storage/http/http_url.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <fnmatch.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

namespace hot_backup {
namespace {

std::string full_name(const QueueName& queue) {
    return queue.vhost + "/" + queue.name;
}

[[noreturn]] void nothing_matches(QueueHome home, const std::string& what,
                                  const std::string& meant = {}) {
    if (home == QueueHome::directory) {
        throw Error(ErrorCode::usage, "the directory has no queue " + what,
                    meant.empty() ? "" : "Did you mean " + meant + "? ");
    }
    const bool in_backup = home == QueueHome::backup;
    throw Error(
        ErrorCode::usage,
        std::string(in_backup ? "the backup" : "the node") + " has no durable queue " + what,
        (meant.empty() ? "" : "Did you mean " + meant + "? ") +
            (in_backup ? "`show ID --all`" : "`rabbitmqctl list_queues`") +
            " lists the queues. Write a queue as VHOST/NAME, or as NAME or //NAME in the default "
            "vhost.");
}

// Adds what `matches` to `chosen`.
template <class Matches>
void choose(const std::set<QueueName>& queues, QueueHome home, const std::string& what,
            const Matches& matches, std::set<QueueName>& chosen) {
    bool any = false;
    for (const auto& queue : queues) {
        if (matches(queue)) {
            chosen.insert(queue);
            any = true;
        }
    }
    if (!any) {
        nothing_matches(home, what);
    }
}

// A queue that has the pattern as its name is the only match.
template <class Name>
std::vector<QueueName> matching(const std::set<QueueName>& queues, const std::string& pattern,
                                const Name& name) {
    std::vector<QueueName> found;
    std::ranges::copy_if(queues, std::back_inserter(found),
                         [&](const QueueName& queue) { return name(queue) == pattern; });
    if (found.empty()) {
        auto marked = split_at_marked_slash(pattern);
        // After a wildcard, [/] is an ordinary bracket expression.
        if (marked && marked->vhost.find_first_of("*?[") != std::string::npos &&
            !std::ranges::contains(queues, marked->vhost, &QueueName::vhost)) {
            marked.reset();
        }
        if (marked && queues.contains(*marked)) {
            return {*marked};
        }
        std::ranges::copy_if(queues, std::back_inserter(found), [&](const QueueName& queue) {
            if (marked) {
                return queue.vhost == marked->vhost &&
                       ::fnmatch(marked->name.c_str(), queue.name.c_str(), 0) == 0;
            }
            return ::fnmatch(pattern.c_str(), name(queue).c_str(), 0) == 0;
        });
    }
    return found;
}

std::string name_in_vhost(const QueueName& queue) {
    return queue.name;
}

// Empty if no name is similar.
std::string suggest_queue(const std::set<QueueName>& queues, const std::set<QueueName>& scope,
                          const std::string& pattern) {
    const auto elsewhere = std::ranges::find(queues, pattern, &QueueName::name);
    if (scope.empty() && elsewhere != queues.end()) {
        return full_name(*elsewhere);
    }
    std::vector<std::string> names;
    std::ranges::transform(scope.empty() ? queues : scope, std::back_inserter(names),
                           scope.empty() ? full_name : name_in_vhost);
    const bool in_default_vhost = scope.empty() && !pattern.contains('/');
    return nearest(in_default_vhost ? "//" + pattern : pattern, names);
}

// Adds what the pattern matches in `scope`, the queues of the named vhosts, or else among all
// `queues`, or else, if no vhost was named, in the default vhost. Returns whether it matched in the
// scope.
bool choose_pattern(const std::set<QueueName>& queues, const std::set<QueueName>& scope,
                    QueueHome home, const std::string& pattern, std::set<QueueName>& chosen) {
    auto found = matching(scope, pattern, name_in_vhost);
    if (found.empty()) {
        found = matching(scope, pattern, full_name);
    }
    const bool scoped = !found.empty();
    if (!scoped) {
        found = matching(queues, pattern, full_name);
    }
    if (found.empty() && scope.empty()) {
        found = matching(queues, "//" + pattern, full_name);
    }
    if (found.empty()) {
        // As in the URLs of the management API: %2F/orders.
        if (const auto slash = pattern.find('/'); slash != std::string::npos) {
            const QueueName decoded{percent_decode(pattern.substr(0, slash)),
                                    percent_decode(pattern.substr(slash + 1))};
            if (queues.contains(decoded)) {
                chosen.insert(decoded);
                return scope.contains(decoded);
            }
        }
        nothing_matches(home, "that matches " + pattern, suggest_queue(queues, scope, pattern));
    }
    chosen.insert(found.begin(), found.end());
    return scoped;
}

}  // namespace

ChosenQueues choose_queues(const std::set<QueueName>& queues, const Selection& selection,
                           QueueHome home) {
    std::set<QueueName> chosen;
    if (selection.all) {
        choose(
            queues, home, "at all", [](const QueueName&) { return true; }, chosen);
    }
    std::set<QueueName> scope;
    for (const auto& vhost : selection.vhosts) {
        choose(
            queues, home, "in vhost " + vhost,
            [&](const QueueName& queue) { return queue.vhost == vhost; }, scope);
    }
    ChosenQueues result;
    bool scoped = false;
    for (const auto& pattern : selection.queues) {
        scoped = choose_pattern(queues, scope, home, pattern, chosen) || scoped;
    }
    if (!scoped) {
        chosen.merge(scope);
        result.whole_vhosts = selection.vhosts;
    }
    for (const auto& queue : chosen) {
        if (is_utf8(queue.vhost) && is_utf8(queue.name)) {
            result.queues.push_back(queue);
        } else {
            result.left_out.push_back(
                {queue, "its name is not UTF-8, which definitions cannot hold"});
        }
    }
    return result;
}

std::set<QueueName> restorable_queues(Snapshot& snapshot) {
    std::set<QueueName> queues;
    snapshot.for_each(Category::queues, [&](const erlang::Term& record) {
        const auto queue = queue_of(record);
        if (queue.is_lasting()) {
            queues.insert({std::string(queue.resource.vhost), std::string(queue.resource.name)});
        }
    });
    for (const auto& skipped : snapshot.skipped()) {
        if (skipped.category == Category::queues) {
            queues.insert({skipped.vhost, skipped.name});
        }
    }
    return queues;
}

ChosenQueues choose_queues(Snapshot& snapshot, const Selection& selection, QueueHome home) {
    return choose_queues(restorable_queues(snapshot), selection, home);
}

QueueName choose_queue(Snapshot& snapshot, const std::string& name, QueueHome home,
                       const std::optional<std::string>& vhost) {
    return choose_queue(restorable_queues(snapshot), name, home, vhost);
}

QueueName choose_queue(const std::set<QueueName>& queues, const std::string& name, QueueHome home,
                       const std::optional<std::string>& vhost) {
    auto chosen = choose_queues(
        queues, {{name}, vhost ? std::vector{*vhost} : std::vector<std::string>(), false}, home);
    if (!chosen.whole_vhosts.empty()) {
        nothing_matches(home, "that matches " + name + " in vhost " + vhost.value());
    }
    for (auto& queue : chosen.left_out) {
        chosen.queues.push_back(std::move(queue.queue));
    }
    if (chosen.queues.size() != 1) {
        throw Error(ErrorCode::usage,
                    std::to_string(chosen.queues.size()) + " queues match " + name +
                        ", but only one is allowed",
                    "Use an exact name, such as " + queue_argument(chosen.queues.front()) + ".");
    }
    return chosen.queues.front();
}

}  // namespace hot_backup
