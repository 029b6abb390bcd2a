// Line reader: reads the lines of standard input as they arrive.
#pragma once

#include "sidecar/transfer/messages/polled_input.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace hot_backup {

class LineReader {
public:
    // `while_waiting`: as for PolledInput.
    explicit LineReader(std::function<void()> while_waiting)
        : input_("-", std::move(while_waiting)) {}

    // The next line without its line feed, or nothing at the end of the input. Error failed: it
    // cannot be read, or is longer than 1 GiB.
    std::optional<std::string> next();

private:
    PolledInput input_;
    std::string_view rest_;
    bool ended_ = false;
};

}  // namespace hot_backup
