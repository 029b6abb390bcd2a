#include "sidecar/cli/password_command.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <system_error>

namespace hot_backup {
namespace {

Error password_command_error(const std::string& what) {
    return {ErrorCode::failed, "the password command " + what,
            "Run it in a shell as this user: it must print the password on its first line, and "
            "exit with status 0."};
}

Error password_command_not_started(int error_number) {
    return password_command_error("cannot be started: " +
                                  std::generic_category().message(error_number));
}

pid_t spawn_shell(std::string command, std::vector<std::string> environment, int output) {
    std::vector<char*> variables(environment.size() + 1);
    std::ranges::transform(environment, variables.begin(),
                           [](std::string& variable) { return variable.data(); });
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    // Other input is meant for this program: messages, or the plugin's requests.
    if (::isatty(STDIN_FILENO) == 0) {
        ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    }
    // This program ignores SIGPIPE, which the command's pipelines rely on.
    sigset_t restored;
    sigemptyset(&restored);
    sigaddset(&restored, SIGPIPE);
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    ::posix_spawnattr_setsigdefault(&attributes, &restored);
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);

    std::string name = "sh";
    std::string option = "-c";
    const std::array<char*, 4> words{name.data(), option.data(), command.data(), nullptr};
    pid_t shell = -1;
    const int error =
        ::posix_spawn(&shell, "/bin/sh", &actions, &attributes, words.data(), variables.data());
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&actions);
    if (error != 0) {
        throw password_command_not_started(error);
    }
    return shell;
}

int wait_for_shell(pid_t shell) {
    int status = 0;
    while (::waitpid(shell, &status, 0) < 0) {
        if (errno != EINTR) {
            throw password_command_error("left no exit status");
        }
        throw_if_interrupted();
    }
    return status;
}

}  // namespace

PasswordCommand::PasswordCommand(std::string command) : command_(std::move(command)) {
    for (char** variable = environ; *variable != nullptr; ++variable) {
        environment_.emplace_back(*variable);
    }
}

std::string PasswordCommand::operator()() const {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
        throw password_command_not_started(errno);
    }
    Descriptor reader(ends[0]);
    const pid_t shell = spawn_shell(command_, environment_, Descriptor(ends[1]).number());
    std::string printed;
    int status = 0;
    try {
        printed = read_secret(reader.number(), "the output of the password command");
        reader = Descriptor();  // ends a command that never stops printing
        status = wait_for_shell(shell);
    } catch (const Error& error) {
        if (error.code() == ErrorCode::interrupted) {
            ::kill(shell, SIGTERM);
        }
        throw;
    }
    if (WIFSIGNALED(status)) {
        throw password_command_error("was killed by signal " + std::to_string(WTERMSIG(status)));
    }
    if (WEXITSTATUS(status) != 0) {
        throw password_command_error("failed with exit status " +
                                     std::to_string(WEXITSTATUS(status)));
    }
    if (password_line(printed).empty()) {
        throw password_command_error("printed no password");
    }
    return printed;
}

}  // namespace hot_backup
