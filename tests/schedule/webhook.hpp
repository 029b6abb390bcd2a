// A receiver of notifications on loopback.
#pragma once

#include "tests/harness/wait.hpp"
#include "tests/s3/stand_in.hpp"

namespace schedule_tests {

class Webhook {
public:
    static constexpr int hang = 0;

    std::string origin() const { return server_.url(); }
    std::vector<StandInRequest> received() const { return server_.requests(); }
    void answer_with(int status) { status_ = status; }

    // Waits for the first request that it has not returned yet.
    StandInRequest next(std::chrono::minutes timeout = std::chrono::minutes(1)) {
        harness::wait_for("a request", timeout, [&] { return received().size() > taken_; });
        return received().at(taken_++);
    }

private:
    std::size_t taken_ = 0;
    std::atomic<int> status_ = 200;
    StandIn server_{[this](const StandInRequest& request) {
        const int status = status_;
        return StandInAnswer{
            .status = status,
            .body = request.target.starts_with("/ping/unknown") ? "OK (not found)" : "",
            .is_silent = status == hang};
    }};
};

}  // namespace schedule_tests
