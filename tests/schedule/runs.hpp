// What a node does by schedule, made to do it, and what came of it.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/harness/wait.hpp"

#include <nlohmann/json.hpp>

#include <ctime>
#include <filesystem>
#include <string>
#include <vector>

namespace schedule_tests {

// Like wait_for(), for a lasting condition that is expensive to test, such as by a scrape.
template <class Condition>
void wait_sparingly(const std::string& what, Condition&& condition) {
    auto next = std::chrono::steady_clock::now();
    harness::wait_for(what, [&] {
        if (std::chrono::steady_clock::now() < next) {
            return false;
        }
        const bool holds = condition();
        next = std::chrono::steady_clock::now() + std::chrono::milliseconds(500);
        return holds;
    });
}

// The plugin itself looks for Prometheus only every 15 seconds.
void register_metrics(const harness::Broker& broker);

// A setting of the plugin, in the running node; `value` is an Erlang term.
void set(const harness::Broker& broker, const std::string& setting, const std::string& value);

// A schedule that is due at this Unix time and next in 50 years. A cron expression would make the
// test wait for a full minute.
std::string schedule_due_at(std::time_t time);
// Gives stopped nodes a schedule, and returns when they have missed a backup.
void miss_scheduled_backup(const std::vector<harness::Broker*>& stopped_nodes);

void write_hook(const std::filesystem::path& path, const std::string& script);

// From now on, `script` runs before each command and each request of the node's programs. It has
// the command's words as arguments, or the request's name and its location. It may exit, and may
// change the line of a request, `$request`. The wrapper is written to `path`.
void intercept_programs(const harness::Broker& broker, const std::filesystem::path& path,
                        const std::string& script);

// From now on a program is run in the place of the node's, written to `path`, that damages every
// pack before it verifies one.
void damage_what_is_verified(const harness::Broker& broker, const std::filesystem::path& path);

// Runs what is done by schedule, and waits for its end. Returns its outcome.
std::string run_now(const harness::Broker& broker);

// Whether nothing goes on that the schedule has begun.
bool is_idle(const harness::Broker& broker);

// As the node has it, with the error.
std::string last_failure(const harness::Broker& broker);
// What went wrong last is known a moment later.
void expect_last_failure(const harness::Broker& broker, const std::string& text);

// As `list --json` has them, the oldest first.
std::vector<nlohmann::json> backups(const std::filesystem::path& repository);

}  // namespace schedule_tests
