// Polled input: reads a file or a pipe as data arrives, while the caller attends to other work.
#pragma once

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/work_done.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace hot_backup {

class PolledInput {
public:
    // `path`: empty or "-" for standard input. `while_waiting` is called whenever nothing has
    // arrived for half a second; what it throws ends the wait. Error failed: it cannot be opened.
    PolledInput(const std::string& path, std::function<void()> while_waiting);

    // The next bytes, valid until the next call; none at the end. Error failed: it cannot be read.
    std::string_view read();
    // Only a regular file has a total.
    const WorkDone& work_done() const noexcept { return work_; }

private:
    [[noreturn]] void fail_to(const char* action) const;

    std::string name_;
    Descriptor input_;
    std::function<void()> while_waiting_;
    std::string buffer_;
    WorkDone work_;
};

}  // namespace hot_backup
