#include "sidecar/cli/given_keys.hpp"

#include "sidecar/base/descriptor.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/output/output.hpp"

#include <fcntl.h>
#include <termios.h>
#include <unistd.h>

#include <cerrno>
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

}  // namespace

std::string ask_terminal(const std::string& question) {
    const Descriptor terminal(::open("/dev/tty", O_RDWR | O_CLOEXEC));
    if (terminal.number() < 0) {
        throw Error(ErrorCode::usage, "there is no terminal to ask for a password",
                    "Name a file with --key-file FILE or --password-file FILE.");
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

KeySource key_source(const Arguments& arguments) {
    KeySource source;
    source.key_file = arguments.key_file;
    source.allow_unencrypted = arguments.allow_unencrypted;
    if (!arguments.password_file.empty()) {
        source.password = [file = arguments.password_file] { return read_password_file(file); };
    }
    // Whoever reads JSON, or feeds the program, is no person who could answer.
    if (arguments.json || ::isatty(STDIN_FILENO) == 0) {
        return source;
    }
    const auto known = std::make_shared<std::map<Path, std::string>>();
    source.ask = [known](const Path& repository) -> std::optional<std::string> {
        const auto found = known->find(repository);
        if (found != known->end()) {
            return found->second;
        }
        const auto password =
            ask_terminal("Password of " + printable(repository.string()) + " (empty: none): ");
        return password.empty() ? std::nullopt : std::optional((*known)[repository] = password);
    };
    return source;
}

}  // namespace hot_backup
