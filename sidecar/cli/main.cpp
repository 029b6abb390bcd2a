// rabbitmq-hot-backup: the command line, and the port program that the plugin starts.
#include "erlang_port/shared_port.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/name_services.hpp"
#include "sidecar/base/spare_cores.hpp"
#include "sidecar/broker/configured_node.hpp"
#include "sidecar/cli/command_line.hpp"
#include "sidecar/cli/output/advice.hpp"
#include "sidecar/repository/open.hpp"

#include <unistd.h>
#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <exception>
#include <iostream>
#include <string_view>
#include <system_error>

namespace hot_backup {
namespace {

// A URL in the wrong place is quoted as an unknown argument, a node, a queue or a backup.
std::string without_passwords(std::string text, const std::vector<std::string_view>& words) {
    for (const auto word : words) {
        if (word.find(":/") != std::string_view::npos) {
            text = hide_password(std::move(text), word);
        }
    }
    return text;
}

void report_error(const Error& error, const std::vector<std::string_view>& words, Output& output) {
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

ExitCode run_command_line(int argc, const char* const* argv) {
    // Asked for before the arguments are read, so that a wrong one is reported in the form that was
    // asked for.
    const bool json = std::any_of(argv + 1, argv + argc,
                                  [](std::string_view argument) { return argument == "--json"; });
    Output output(json);
    try {
        const auto parsed = parse_command_line({argv + 1, argv + argc});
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
        report_error(error, {argv + 1, argv + argc}, output);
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

}  // namespace
}  // namespace hot_backup

int main(int argc, char** argv) {
    hot_backup::use_own_name_services();
    static std::array<char, std::size_t{64} << 10> output_buffer;
    std::setvbuf(stdout, output_buffer.data(), ::isatty(STDOUT_FILENO) != 0 ? _IOLBF : _IOFBF,
                 output_buffer.size());
    if (hot_backup::environment_value(erlang::port_offer_variable)) {
        hot_backup::leave_spare_cores();
    }
    hot_backup::adopt_epmd_port();
    hot_backup::catch_signals();
    hot_backup::interrupt_storage_by(hot_backup::throw_if_interrupted);
    try {
        const erlang::SharedPort port;
        return hot_backup::run_command_line(argc, argv);
    } catch (const std::system_error& error) {
        std::cerr << "error: " << error.what() << '\n';
        return hot_backup::exit_failed;
    }
}
