#include "sidecar/cli/password_command.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/subprocess.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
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

}  // namespace

std::string run_password_command(const std::string& command) {
    std::array<int, 2> ends{};
    if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
        throw password_command_not_started(errno);
    }
    Descriptor reader(ends[0]);
    std::optional<Subprocess> shell;
    try {
        const Descriptor writer(ends[1]);
        // Input other than a terminal is meant for this program: messages, or the plugin's
        // requests.
        shell.emplace(SubprocessOptions{.command = shell_command(command),
                                        .environment = current_environment(),
                                        .inherits_input = ::isatty(STDIN_FILENO) != 0,
                                        .output = writer.number()});
    } catch (const std::system_error& error) {
        throw password_command_not_started(error.code().value());
    }
    std::string printed;
    std::optional<int> status;
    try {
        printed = read_secret(reader.number(), "the output of the password command");
        reader = Descriptor();  // ends a command that never stops printing
        status = shell->wait(throw_if_interrupted);
    } catch (const Error&) {
        shell->terminate_and_detach();  // a prompt may have to restore the terminal
        throw;
    }
    if (!status) {
        throw password_command_error("left no exit status");
    }
    if (WIFSIGNALED(*status)) {
        throw password_command_error("was killed by signal " + std::to_string(WTERMSIG(*status)));
    }
    if (WEXITSTATUS(*status) != 0) {
        throw password_command_error("failed with exit status " +
                                     std::to_string(WEXITSTATUS(*status)));
    }
    if (password_line(printed).empty()) {
        throw password_command_error("printed no password");
    }
    return printed;
}

}  // namespace hot_backup
