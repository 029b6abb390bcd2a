// Retry: whether, when and how a scheduled round that has failed is repeated.
//
// A round that has its backup repeats only its failed copies: each additional backup would displace
// an older one from `keep_last`. Only a backup whose ID is taken in the destination needs another.
#pragma once

#include "sidecar/controller/event_loop.hpp"
#include "sidecar/controller/round_result.hpp"

#include <optional>
#include <set>

namespace hot_backup::controller {

struct Retry {
    std::chrono::seconds delay;
    std::set<std::string> copying_nodes = {};  // empty: it is a new round
    Failures remaining = {};                   // those that the copies would not resolve
};

std::optional<Retry> plan_retry(const RoundResult& result, std::size_t earlier_retries,
                                Duration until_next_round);

}  // namespace hot_backup::controller
