#include "sidecar/cli/confirmation.hpp"

#include "sidecar/base/interrupt.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <iostream>

namespace hot_backup {
namespace {

constexpr int half_a_second = 500;

// What is typed up to the end of the line. Empty at the end of the input.
std::string read_answer(const std::function<void()>& poll) {
    std::string answer;
    while (true) {
        pollfd input{STDIN_FILENO, POLLIN, 0};
        const bool ready = ::poll(&input, 1, half_a_second) > 0;
        poll();
        if (!ready) {
            continue;
        }
        char character = 0;
        if (::read(STDIN_FILENO, &character, 1) != 1 || character == '\n') {
            return answer;
        }
        answer += character;
    }
}

// Empty if the process cannot be seen.
std::string process_status(pid_t process, const std::string& key) {
    std::ifstream status("/proc/" + std::to_string(process) + "/status");
    for (std::string line; std::getline(status, line);) {
        if (line.starts_with(key + ":\t")) {
            return line.substr(key.size() + 2);
        }
    }
    return {};
}

// Whether an interactive shell has started this command, directly or through sudo. A script can
// have a terminal too, but does not make its commands jobs.
bool is_typed_command() {
    pid_t command = ::getpid();
    for (pid_t parent = ::getppid(); process_status(parent, "Name") == "sudo";) {
        command = parent;
        parent = std::stoi('0' + process_status(parent, "PPid"));
    }
    return ::getpgid(command) == command && ::getsid(command) != command;
}

}  // namespace

bool is_interactive(const Output& output) {
    return !output.json() && ::isatty(STDIN_FILENO) == 1 && ::isatty(STDERR_FILENO) == 1;
}

// A script that captures the output may still have a terminal as its input.
bool is_attended(const Output& output) {
    return is_interactive(output) && output.width() && is_typed_command();
}

bool confirm(const std::string& question, const std::function<void()>& poll) {
    std::cout << std::flush;
    std::cerr << escape_controls(question) << " [y/N] " << std::flush;
    constexpr std::array agreements{"y", "Y", "yes", "Yes", "YES"};
    return std::ranges::contains(agreements, read_answer(poll));
}

void confirm_deletion(const std::string& question) {
    if (!confirm(question, throw_if_interrupted)) {
        throw Error(ErrorCode::failed, "nothing was deleted: the deletion was not confirmed",
                    "Answer y, or add --yes.");
    }
}

}  // namespace hot_backup
