// Runs rabbitmqctl and the program in the same environment, and checks that both connect or
// neither.
#pragma once

#include "tests/harness/broker.hpp"

namespace connect_tests {

// `variables` are assignments of the shell. `refusal` is a part of the program's error, or empty if
// it must connect.
void check_rabbitmqctl(const harness::Broker& broker, const std::string& variables, bool connects);
void check_program(const harness::Broker& broker, const std::string& variables,
                   const std::string& refusal);

}  // namespace connect_tests
