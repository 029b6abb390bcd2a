#include "tests/connect/outcomes.hpp"

#include <catch2/catch.hpp>

namespace connect_tests {

void check_rabbitmqctl(const harness::Broker& broker, const std::string& variables, bool connects) {
    const auto result =
        broker.shell(variables + " rabbitmqctl list_vhosts", std::chrono::minutes(2));
    INFO("rabbitmqctl: " << result.output << result.error_output);
    CHECK((result.exit_code == 0) == connects);
}

void check_program(const harness::Broker& broker, const std::string& variables,
                   const std::string& refusal) {
    constexpr int unreachable = 12;
    constexpr int failed = 1;
    const auto result = broker.shell(
        variables + " rabbitmq-hot-backup create --repository " + broker.repository().string(),
        std::chrono::minutes(2));
    INFO("the program: " << result.output << result.error_output);
    if (refusal.empty()) {
        CHECK(result.exit_code == 0);
        return;
    }
    CHECK((result.exit_code == unreachable || result.exit_code == failed));
    CHECK_THAT(result.error_output, Catch::Contains(refusal));
}

}  // namespace connect_tests
