#include "sidecar/controller/round_log.hpp"

namespace hot_backup::controller {
namespace {

// All rounds that wait for one slow copy end at once.
constexpr std::size_t most_results = 2000;

}  // namespace

void RoundLog::close(const std::string& id, RoundResult result) {
    open_.erase(id);
    results_.emplace_front(id, std::move(result));
    if (results_.size() > most_results) {
        results_.pop_back();
    }
}

std::optional<RoundResult> RoundLog::result(const std::string& id) const {
    for (const auto& [known, result] : results_) {
        if (known == id) {
            return result;
        }
    }
    return std::nullopt;
}

Task<std::optional<RoundResult>> RoundLog::await_result(std::string id) {
    co_await loop_.until([&] { return !is_open(id); });
    co_return result(id);
}

}  // namespace hot_backup::controller
