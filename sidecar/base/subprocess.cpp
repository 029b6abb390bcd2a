#include "sidecar/base/subprocess.hpp"

#include "sidecar/base/descriptor.hpp"

// Boost 1.86 moved this API to v1, and 1.88 made another one the default.
#if __has_include(<boost/process/v1/child.hpp>)
#include <boost/process/v1/child.hpp>
#include <boost/process/v1/exe.hpp>
#include <boost/process/v1/extend.hpp>
namespace bp = boost::process::v1;
#else
#include <boost/process/child.hpp>
#include <boost/process/exe.hpp>
#include <boost/process/extend.hpp>
namespace bp = boost::process;
#endif

#include <fcntl.h>
#include <sys/wait.h>

#include <csignal>
#include <thread>

namespace hot_backup {
namespace {

bool redirect_descriptor(int from, int to) {
    return (from == to ? ::fcntl(to, F_SETFD, 0) : ::dup2(from, to)) >= 0;
}

// Runs between fork and exec.
bool prepare_subprocess(const SubprocessOptions& options) {
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    // This program ignores SIGPIPE, which pipelines rely on.
    ::signal(SIGPIPE, SIG_DFL);
    return (options.output < 0 || redirect_descriptor(options.output, STDOUT_FILENO)) &&
           (options.error_output < 0 || redirect_descriptor(options.error_output, STDERR_FILENO)) &&
           (options.inherits_input ||
            redirect_descriptor(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO)) &&
           (!options.prepare || options.prepare());
}

}  // namespace

std::vector<std::string> current_environment() {
    std::vector<std::string> variables;
    for (char** variable = ::environ; *variable != nullptr; ++variable) {
        variables.emplace_back(*variable);
    }
    return variables;
}

std::vector<std::string> shell_command(const std::string& script) {
    // The last word is the shell's name in its error messages.
    return {"/bin/sh", "-c", script, "sh"};
}

std::vector<char*> exec_array(std::vector<std::string>& words) {
    std::vector<char*> pointers(words.size() + 1);
    std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
    return pointers;
}

Subprocess::Subprocess(SubprocessOptions options) {
    auto arguments = exec_array(options.command);
    auto variables = exec_array(options.environment);
    const auto prepare = [&](auto& executor) {
        executor.cmd_line = arguments.data();
        executor.env = variables.data();
        if (!prepare_subprocess(options)) {
            ::_exit(126);
        }
    };
    bp::child child(bp::exe = options.command.front(), bp::extend::on_exec_setup(prepare));
    pid_ = child.id();
    // Boost's wait cannot be interrupted.
    child.detach();
}

void Subprocess::reap(int flags) noexcept {
    int status = 0;
    if (const pid_t reaped = retry([&] { return ::waitpid(pid_, &status, flags); })) {
        status_ = reaped > 0 ? std::optional(status) : std::nullopt;
        pid_ = 0;
    }
}

bool Subprocess::running() {
    if (pid_ > 0) {
        reap(WNOHANG);
    }
    return pid_ > 0;
}

bool Subprocess::has_exited() const {
    siginfo_t exit{};
    const int flags = WEXITED | WNOHANG | WNOWAIT;
    return pid_ == 0 || ::waitid(P_PID, static_cast<id_t>(pid_), &exit, flags) != 0 ||
           exit.si_pid != 0;
}

void Subprocess::signal_group(int signal) const noexcept {
    if (pid_ > 0) {
        ::kill(-pid_, signal);
    }
}

std::optional<int> Subprocess::wait(const std::function<void()>& while_waiting) {
    while (running()) {
        while_waiting();
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
    return status_;
}

void Subprocess::kill() noexcept {
    // Until the child is reaped, no other process or group can have its ID.
    if (running()) {
        ::kill(-pid_, SIGKILL);
        ::kill(pid_, SIGKILL);
        reap(0);
    }
}

void Subprocess::terminate_and_detach() noexcept {
    if (running()) {
        ::kill(std::exchange(pid_, 0), SIGTERM);
    }
}

}  // namespace hot_backup
