#include "sidecar/sandbox/child_process.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/oom_score.hpp"

#include <fcntl.h>
#include <grp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <csignal>
#include <system_error>

namespace hot_backup {
namespace {

// ioprio_set(2) has no wrapper: class "best effort" (2), at its lowest level (7).
constexpr int io_priority_of_process = 1;
constexpr int lowest_io_priority = 2 << 13 | 7;

// The new session denies that user root's terminal.
bool become_user(const ChildUser& account) {
    return ::setsid() >= 0 && ::setgroups(0, nullptr) == 0 && ::setgid(account.group) == 0 &&
           ::setuid(account.user) == 0;
}

// Runs in the child between fork and exec: system calls only.
bool confine_child(const ChildOptions& options, pid_t parent, bool is_expendable) {
    ::setpriority(PRIO_PROCESS, 0, 10);
    ::syscall(SYS_ioprio_set, io_priority_of_process, 0, lowest_io_priority);
    if (is_expendable) {
        offer_to_oom_killer();
    }
    if (!options.run_as) {
        ::setpgid(0, 0);
    } else if (!become_user(*options.run_as)) {
        return false;
    }
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // a change of user clears it
    // Not closed yet: a failed exec is reported through a pipe.
    ::close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
    if (options.inherited >= 0) {
        ::fcntl(options.inherited, F_SETFD, 0);
    }
    // The parent may have died before prctl().
    return ::getppid() == parent && ::chdir(options.directory.c_str()) == 0;
}

SubprocessOptions confined_options(const ChildOptions& options, const Descriptor& output) {
    if (!output) {
        throw std::system_error(errno, std::generic_category());
    }
    SubprocessOptions result{.command = options.arguments,
                             .output = output.number(),
                             .error_output = output.number(),
                             .prepare = [&options, parent = ::getpid(), alone = dies_alone()] {
                                 return confine_child(options, parent, alone);
                             }};
    result.command.insert(result.command.begin(), options.program.string());
    for (const auto& [name, value] : options.environment) {
        result.environment.push_back(name + '=' + value);
    }
    return result;
}

}  // namespace

ChildProcess::ChildProcess(const ChildOptions& options) try
    : Subprocess(confined_options(
          options, Descriptor(::open(options.output.c_str(),
                                     O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0660)))) {
} catch (const std::system_error& error) {
    throw Error(ErrorCode::failed,
                "cannot start " + options.program.string() + ": " + error.code().message(),
                "Check that it exists and is executable.");
}

}  // namespace hot_backup
