#include "tests/bench/publisher.hpp"

#include "sidecar/base/error.hpp"

#include <cstring>

namespace bench {

using namespace std::chrono_literals;

void Publisher::randomize_body() {
    for (std::size_t at = 0; at + sizeof(std::uint64_t) <= body_.size();
         at += sizeof(std::uint64_t)) {
        const std::uint64_t bytes = random_();
        std::memcpy(&body_[at], &bytes, sizeof bytes);
    }
}

void Publisher::send(const std::string& exchange, const std::string& key) {
    const auto number = client_.send(exchange, key, body_);
    if (sent_.empty()) {
        first_ = number;
    }
    sent_.push_back(Clock::now());
}

void Publisher::take_confirms(std::chrono::milliseconds time, std::vector<Confirmed>* into) {
    const auto event = client_.next_event(time);
    if (!event) {
        return;
    }
    const auto& confirm = std::get<harness::Confirm>(*event);
    if (confirm.refused) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed, "a message was refused");
    }
    const auto begin = confirm.multiple ? first_ : confirm.number;
    for (auto number = begin; number <= confirm.number; ++number) {
        settle(number, into);
    }
    while (!sent_.empty() && !sent_.front()) {
        sent_.pop_front();
        ++first_;
    }
}

void Publisher::wait() {
    while (!sent_.empty()) {
        take_confirms(100ms);
    }
}

void Publisher::settle(std::uint64_t number, std::vector<Confirmed>* into) {
    auto& sent = sent_.at(number - first_);
    if (sent && into != nullptr) {
        into->push_back({std::chrono::system_clock::now(),
                         std::chrono::duration<double>(Clock::now() - *sent).count()});
    }
    sent.reset();
}

}  // namespace bench
