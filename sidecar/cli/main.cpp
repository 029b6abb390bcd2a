// rabbitmq-hot-backup: the command line, and the port program that the plugin starts.
#include "erlang_port/shared_port.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/name_services.hpp"
#include "sidecar/base/spare_cores.hpp"
#include "sidecar/broker/configured_node.hpp"
#include "sidecar/cli/run_command.hpp"
#include "sidecar/repository/open.hpp"

#include <unistd.h>
#include <algorithm>
#include <array>
#include <cstdio>
#include <exception>
#include <iostream>
#include <string>
#include <vector>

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
        const std::vector<std::string> words(argv + 1, argv + argc);
        // Chosen before the arguments are parsed, so that a wrong one is reported in that form.
        hot_backup::Output output(std::ranges::contains(words, "--json"));
        return hot_backup::run_command_line(words, output);
    } catch (const std::exception& error) {
        std::cerr << "error: " << error.what() << '\n';
        return hot_backup::exit_failed;
    }
}
