#include "sidecar/transfer/source/exclusion.hpp"

#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/storage/http/http_url.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"

#include <fnmatch.h>

#include <algorithm>

namespace hot_backup {
namespace {

bool matches_any_pattern(const std::vector<std::string>& patterns, const std::string& name) {
    return std::ranges::any_of(patterns, [&](const std::string& pattern) {
        return pattern == name || percent_decode(pattern) == name ||
               ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
    });
}

}  // namespace

bool Exclusion::covers_vhost(const std::string& vhost) const {
    return matches_any_pattern(vhosts, vhost) ||
           (!only_vhosts.empty() && !matches_any_pattern(only_vhosts, vhost));
}

// Only a pattern with a slash sees the vhost: `shop*` must not exclude all of vhost `shop`.
bool Exclusion::covers(const QueueName& queue) const {
    auto qualified = queues;
    std::erase_if(qualified, [&](const auto& one) {
        const auto marked = split_at_marked_slash(one);
        return marked ? marked->vhost != queue.vhost : !one.contains('/');
    });
    return probes.contains(queue) || covers_vhost(queue.vhost) ||
           matches_any_pattern(queues, queue.name) ||
           matches_any_pattern(qualified, queue.vhost + "/" + queue.name);
}

std::string Exclusion::options() const {
    std::vector<std::string> words;
    words.reserve(queues.size() + vhosts.size());
    for (const auto& queue : queues) {
        words.push_back("--exclude-queue " + shell_word(queue));
    }
    for (const auto& vhost : vhosts) {
        words.push_back("--exclude-vhost " + shell_word(vhost));
    }
    for (const auto& vhost : only_vhosts) {
        words.push_back("--vhost " + shell_word(vhost));
    }
    return joined(words, " ");
}

}  // namespace hot_backup
