#include "sidecar/cli/given_keys.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/password_command.hpp"
#include "sidecar/repository/encryption/secret_input.hpp"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <future>
#include <map>
#include <memory>

namespace hot_backup {
namespace {

// What is typed is not shown as long as it lives.
class NoEcho {
public:
    explicit NoEcho(int terminal) : terminal_(terminal) {
        ::tcgetattr(terminal_, &before_);
        termios silent = before_;
        silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
        ::tcsetattr(terminal_, TCSAFLUSH, &silent);
    }
    NoEcho(const NoEcho&) = delete;
    NoEcho& operator=(const NoEcho&) = delete;
    ~NoEcho() { ::tcsetattr(terminal_, TCSAFLUSH, &before_); }

private:
    int terminal_;
    termios before_{};
};

void write_to(int terminal, const std::string& text) {
    // A terminal that does not take it does not answer either.
    static_cast<void>(retry([&] { return ::write(terminal, text.data(), text.size()); }));
}

// A pipe delivers only once, and a command may prompt: later calls get the first result or error.
std::function<std::string()> read_once(std::function<std::string()> read) {
    return [result = std::async(std::launch::deferred, std::move(read)).share()] {
        return result.get();
    };
}

}  // namespace

std::string ask_terminal(const std::string& question) {
    const Descriptor terminal(::open("/dev/tty", O_RDWR | O_CLOEXEC));
    if (terminal.number() < 0) {
        throw Error(ErrorCode::usage, "there is no terminal to ask for a password",
                    "Use --key-file FILE, --password-file FILE or --password-command COMMAND.");
    }
    // Before the question: it throws away what was typed so far.
    const NoEcho no_echo(terminal.number());
    write_to(terminal.number(), question);
    std::string line;
    for (char byte = 0; byte != '\n';) {
        const auto got = ::read(terminal.number(), &byte, 1);
        if (got < 0 && errno == EINTR) {
            throw_if_interrupted();
        } else if (got <= 0) {
            break;
        } else if (byte != '\n') {
            line += byte;
        }
    }
    write_to(terminal.number(), "\n");
    return line;
}

bool names_key(const GivenKeys& keys) {
    return !keys.key_file.empty() || !keys.password_file.empty() ||
           !keys.password_command.empty() || !keys.password.empty();
}

void take_key_from_environment(GivenKeys& keys) {
    keys.key_file = environment_value("RABBITMQ_HOT_BACKUP_KEY_FILE").value_or("");
    keys.password_file = environment_value("RABBITMQ_HOT_BACKUP_PASSWORD_FILE").value_or("");
    keys.password_command = environment_value(password_command_variable).value_or("");
    keys.password = environment_value("RABBITMQ_HOT_BACKUP_PASSWORD").value_or("");
    const std::array unset{keys.password.empty(), keys.password_file.empty(),
                           keys.password_command.empty()};
    if (std::ranges::count(unset, false) > 1) {
        throw Error(ErrorCode::usage,
                    std::string("more than one of RABBITMQ_HOT_BACKUP_PASSWORD, "
                                "RABBITMQ_HOT_BACKUP_PASSWORD_FILE and ") +
                        password_command_variable + " is set",
                    "Keep only one of them, or choose with --password-file or --password-command.");
    }
}

KeySource key_source(const GivenKeys& keys, bool json, Output& output) {
    KeySource source;
    source.key_file = keys.key_file;
    source.allow_unencrypted = keys.allow_unencrypted;
    source.may_create_unencrypted = environment_value(unencrypted_variable) == "true";
    source.warn = [&output](const std::string& text) { output.warning(text); };
    if (!keys.password_file.empty()) {
        source.password =
            read_once([file = keys.password_file] { return read_password_file(file); });
    } else if (!keys.password_command.empty()) {
        source.password =
            read_once([command = keys.password_command] { return run_password_command(command); });
    } else if (!keys.password.empty()) {
        source.password = [password = keys.password] { return password; };
    }
    // Whoever reads JSON, or feeds the program, is no person who could answer.
    if (json || ::isatty(STDIN_FILENO) == 0) {
        return source;
    }
    const auto known = std::make_shared<std::map<Path, std::string>>();
    source.ask = [known](const Path& repository) -> std::optional<std::string> {
        const auto found = known->find(repository);
        if (found != known->end()) {
            return found->second;
        }
        const auto password =
            ask_terminal("Password for " + printable(repository.string()) + " (empty: none): ");
        return password.empty() ? std::nullopt : std::optional((*known)[repository] = password);
    };
    return source;
}

}  // namespace hot_backup
