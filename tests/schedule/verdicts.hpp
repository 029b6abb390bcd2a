// The verdict on a node, as the page and `check` give it.
#pragma once

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/broker.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"

#include <set>

namespace schedule_tests {

using Codes = std::set<std::string>;

inline harness::CliResult run_on(const harness::Broker& broker, std::vector<std::string> words) {
    if (words.front() == "check") {
        words.insert(words.end(), {"--rabbitmq-home", harness::rabbitmq_home()});
    }
    words.insert(words.end(), {"--json", "-n", broker.node()});
    return harness::run_cli(words, broker.client_options(), std::chrono::minutes(8));
}

inline nlohmann::json page_of(const harness::Broker& broker) {
    const auto text = broker.eval("rabbit_json:encode(rabbit_hot_backup_protection:report()).");
    return nlohmann::json::parse(text.as<erlang::Binary>()->bytes);
}

// Up to when the off-site copy has the broker's data. Throws if the verdict names no copy.
inline hot_backup::Timestamp stated_time(const nlohmann::json& verdict) {
    const std::string time = verdict.at("last_copy").at("time");
    return hot_backup::parse_timestamp(time).value();
}

inline Codes codes_in(const nlohmann::json& problems) {
    Codes codes;
    for (const auto& problem : problems) {
        codes.insert(problem.at("code").get<std::string>());
    }
    return codes;
}

}  // namespace schedule_tests
