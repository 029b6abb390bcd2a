#include "sidecar/cli/run_command.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/version.hpp"
#include "sidecar/cli/command_line.hpp"
#include "sidecar/cli/output/advice.hpp"
#include "sidecar/transfer/amqp/amqp_endpoint.hpp"

#include <poll.h>
#include <unistd.h>

#include <chrono>
#include <iostream>

namespace hot_backup {
namespace {

constexpr std::chrono::milliseconds request_timeout{500};

// A URL in the wrong place is quoted as an unknown argument, a node, a queue or a backup.
std::string without_passwords(std::string text, const std::vector<std::string>& words) {
    for (const auto& word : words) {
        if (word.contains(":/")) {
            text = hide_password(std::move(text), word);
        }
    }
    return text;
}

void report_error(const Error& error, const std::vector<std::string>& words, Output& output) {
    const auto message = without_passwords(error.what(), words);
    const auto* advised = dynamic_cast<const AdvisedError*>(&error);
    if (advised == nullptr || output.json()) {
        output.error({error, message, without_passwords(error.hint(), words)});
        return;
    }
    output.error({error, message, ""});
    for (const auto& line : advised->lines()) {
        std::cerr << without_passwords(line, words) << '\n';
    }
}

// A package replaces the program while the previous plugin still runs.
void refuse_other_plugin() {
    const bool is_own_plugin = environment_value("HOT_BACKUP_PLUGIN_VERSION") == program_version;
    if (!erlang::is_run_by_plugin() || is_own_plugin) {
        return;
    }
    // If the plugin's write of a request failed, Erlang would close the port and drop this error.
    pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
    ::poll(&input, 1, static_cast<int>(request_timeout.count()));
    throw Error(
        ErrorCode::unreachable,
        "the plugin has started the program of another version, " + std::string(program_version),
        "Finish the upgrade: see \"Upgrade the plugin\" in the manual.");
}

}  // namespace

ExitCode run_command_line(const std::vector<std::string>& words, Output& output) {
    try {
        refuse_other_plugin();
        const auto parsed = parse_command_line(words);
        if (const auto* text = std::get_if<std::string>(&parsed)) {
            std::cout << *text;
            if (!Output::reader_left()) {
                output.finish();
            }
            return exit_done;
        }
        const auto start = std::chrono::steady_clock::now();
        const auto code = run_invocation(std::get<Invocation>(parsed), output);
        if (code != exit_done) {
            output.print_held_lines();
        }
        const std::chrono::duration<double> time = std::chrono::steady_clock::now() - start;
        output.detail("finished in " + format_duration(time.count()));
        if (Output::reader_left()) {
            return exit_failed;
        }
        output.finish();
        return code;
    } catch (const Error& error) {
        report_error(error, words, output);
        return exit_code(error.code());
    } catch (const std::bad_alloc&) {
        output.error(Error(ErrorCode::failed, "out of memory",
                           "Raise the memory limit, or split the work: fewer queues, a shorter "
                           "period or a shorter list of IDs."));
        return exit_failed;
    } catch (const std::exception& error) {
        output.error(Error(ErrorCode::failed, std::string("unexpected: ") + error.what(),
                           "Please report this."));
        return exit_failed;
    }
}

}  // namespace hot_backup
