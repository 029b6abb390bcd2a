// Subprocess: starts, awaits and ends a child process. The only place that includes Boost.Process.
#pragma once

#include <sys/types.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// This process's environment, as NAME=value.
std::vector<std::string> current_environment();

struct SubprocessOptions {
    std::vector<std::string> command;  // the program's path, then its arguments
    std::vector<std::string> environment = {};
    bool inherits_input = false;  // otherwise standard input is empty
    int output = -1;              // a descriptor; -1 inherits this process's
    int error_output = -1;
    // Runs in the child just before exec. Other threads may hold locks, so it must only make system
    // calls. If it returns false, the child exits with status 126.
    std::function<bool()> prepare = {};
};

// The command that runs `script` with /bin/sh.
std::vector<std::string> shell_command(const std::string& script);

// The pointers that exec takes, ending in null. Boost's own list mishandles an empty argument.
std::vector<char*> exec_array(std::vector<std::string>& words);

// The child starts with no blocked signals and the default action for SIGPIPE. Not thread-safe.
class Subprocess {
public:
    // Throws std::system_error if the program cannot be started.
    explicit Subprocess(SubprocessOptions options);
    Subprocess(const Subprocess&) = delete;
    Subprocess& operator=(const Subprocess&) = delete;
    ~Subprocess() { kill(); }

    bool running();
    // Like !running(), but does not reap the child, so its process group keeps its ID.
    bool has_exited() const;
    // Sends the signal to the group that the child leads, unless the child has been reaped.
    void signal_group(int signal) const noexcept;
    // Returns the status as waitpid() reports it, or nothing if SIGCHLD is ignored. Calls
    // `while_waiting` every few milliseconds, which may throw to end the wait.
    std::optional<int> wait(const std::function<void()>& while_waiting);
    // Kills a running child, with its process group if it leads one, and reaps it.
    void kill() noexcept;
    // Sends SIGTERM and lets the child exit in its own time.
    void terminate_and_detach() noexcept;

private:
    void reap(int flags) noexcept;

    pid_t pid_ = 0;  // 0 once reaped or detached
    std::optional<int> status_;
};

}  // namespace hot_backup
