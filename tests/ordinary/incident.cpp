#include "tests/ordinary/incident.hpp"

#include "sidecar/base/timestamp.hpp"
#include "tests/harness/administration.hpp"

#include <catch2/catch.hpp>

#include <iostream>
#include <sstream>

namespace ordinary {

Incident::Incident() : site_(shared_site()), node_(site_.any_node()), terminal_(site_.any_node()) {}

Incident::~Incident() {
    for (const auto* victim : victims_) {
        site_.retire(*victim);
    }
}

Application& Incident::deploy(Profile profile, Pace pace, std::size_t backlog) {
    auto& victim = site_.deploy(std::move(profile));
    victims_.push_back(&victim);
    victim.set_pace(pace);
    victim.publish_confirmed(backlog);
    return victim;
}

void Incident::back_up() {
    lines_of_command(node_, "create", "summary");
    since_ = hot_backup::to_text(hot_backup::now());
}

Application& Incident::deploy_busy(Profile profile, Pace pace) {
    auto& victim = deploy(std::move(profile), pace, 20);
    victim.add_backlog(60);
    back_up();
    victim.add_backlog(100);
    victim.publish_confirmed(20);
    if (pace == Pace::slow) {
        victim.consume(30);
    }
    return victim;
}

std::string Incident::type(const std::string& arguments, int status) {
    return run("rabbitmq-hot-backup " + arguments, status);
}

void Incident::paste(const std::string& output, const std::string& word) {
    std::istringstream lines(output);
    for (std::string line; std::getline(lines, line);) {
        if (line.starts_with("  rabbitmq") && line.find(word) != std::string::npos) {
            run(line, 0);
            return;
        }
    }
    FAIL("no command with " << word << " was printed");
}

std::string Incident::audit() {
    std::string discrepancies;
    for (auto* victim : victims_) {
        CAPTURE(victim->address());
        REQUIRE(victim->queue_exists(node_));
        victim->connect(node_);
        discrepancies += victim->audit();
    }
    return discrepancies;
}

// The transcript explains a later failure.
std::string Incident::run(const std::string& line, int status) {
    const auto result = run_in_shell(terminal_, "exec 2>&1; " + line);
    std::cout << "$ " << line << '\n' << result.output << std::flush;
    REQUIRE(result.exit_code == status);
    harness::await_metadata_replication(terminal_);
    return result.output;
}

}  // namespace ordinary
