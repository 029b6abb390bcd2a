#include "sidecar/cli/output/framed_output.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <system_error>

namespace hot_backup {
namespace {

constexpr std::size_t max_frame = std::size_t{256} << 10;

// Calls until a signal is no reason to stop.
template <class Call>
auto retry(Call call) {
    for (;;) {
        throw_if_interrupted();
        const auto result = call();
        if (result >= 0 || errno != EINTR) {
            return result;
        }
    }
}

void wait_for_demand() {
    char byte = 0;
    const auto got = retry([&] { return ::read(STDIN_FILENO, &byte, 1); });
    if (got <= 0) {
        throw Error(ErrorCode::interrupted, "the reader of the frames has exited",
                    "Closing standard input cancels the output.");
    }
}

void write_all(std::string_view bytes) {
    while (!bytes.empty()) {
        const auto written =
            retry([&] { return ::write(STDOUT_FILENO, bytes.data(), bytes.size()); });
        if (written < 0) {
            throw Error(ErrorCode::failed,
                        "cannot write to standard output: " + std::system_category().message(errno),
                        "Check for a full disk or a closed pipe.");
        }
        bytes.remove_prefix(static_cast<std::size_t>(written));
    }
}

}  // namespace

void FramedOutput::write(std::string_view bytes) {
    while (!bytes.empty()) {
        const auto size = std::min(bytes.size(), max_frame);
        write_frame(bytes.substr(0, size));
        bytes.remove_prefix(size);
    }
}

void FramedOutput::write_frame(std::string_view bytes) {
    wait_for_demand();
    write_all(to_big_endian(bytes.size(), 4));
    write_all(bytes);
}

}  // namespace hot_backup
