#include "tests/schedule/runs.hpp"

#include "tests/harness/cli.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

namespace schedule_tests {

using namespace harness;
using namespace std::chrono_literals;

void register_metrics(const Broker& broker) {
    broker.eval("ok = rabbit_hot_backup_prometheus:register().");
}

void set(const Broker& broker, const std::string& setting, const std::string& value) {
    broker.eval("application:set_env(rabbitmq_hot_backup, " + setting + ", " + value + ").");
}

std::string schedule_due_at(std::time_t time) {
    return "@every " + std::to_string(time) + "s";
}

void miss_scheduled_backup(const std::vector<Broker*>& stopped_nodes) {
    const auto due = std::time(nullptr) + 2;
    for (const Broker* node : stopped_nodes) {
        const auto file = node->directory() / "rabbitmq.conf";
        write_file(file, read_file(file) + "hot_backup.schedule = " + schedule_due_at(due) + "\n");
    }
    wait_for("the time of the backup", [&] { return std::time(nullptr) > due; });
}

void write_hook(const std::filesystem::path& path, const std::string& script) {
    write_file(path, "#!/bin/sh\n" + script + "\n");
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
}

// For a worker, the wrapper stays, and starts a real one for each request.
void intercept_programs(const Broker& broker, const std::filesystem::path& path,
                        const std::string& script) {
    write_hook(path, "program='" + cli_path().string() + "'\nintercept() {\n" + script + R"sh(
}
field() { printf '%s\n' "$request" | sed -n "s/.*\"$1\":$2.*/\1/p" | tr -d '\\"' | tr , ' '; }
if [ "$1" != worker ]; then intercept "$@"; exec "$program" "$@"; fi
set -f
while read -r request; do
    words=$(field arguments '\[\([^]]*\)\]')
    [ -n "$words" ] || words="$(field request '"\([^"]*\)"') $(field location '"\([^"]*\)"')"
    set -- $words
    set +f; intercept "$@"; set -f
    printf '%s\n' "$request" | "$program" worker --json || exit
done)sh");
    set(broker, "executable", '"' + path.string() + '"');
}

void damage_what_is_verified(const Broker& broker, const std::filesystem::path& path) {
    const auto packs = broker.repository() / "packs";
    intercept_programs(broker, path,
                       "if [ \"$1\" = verify ]; then for f in " + packs.string() +
                           "/*; do printf X | dd of=$f bs=1 seek=100 conv=notrunc 2> /dev/null; "
                           "done; fi");
}

bool is_idle(const Broker& broker) {
    return broker.eval("#{backup := #{running := R}} = rabbit_hot_backup_schedule:status(), R.")
        .is_atom("false");
}

std::string last_failure(const Broker& broker) {
    return erlang::to_string(broker.eval("rabbit_hot_backup_monitor:last_failure("
                                         "rabbit_hot_backup_monitor:metrics())."),
                             4000);
}

std::string run_now(const Broker& broker) {
    // A node that has just booted may still look whether it has missed a backup.
    wait_for("the schedule to take the order",
             [&] { return broker.eval("rabbit_hot_backup_schedule:run_now().").is_atom("ok"); });
    wait_for("the run", [&] { return is_idle(broker); });
    const auto outcome = erlang::to_string(broker.eval("#{backup := #{last := #{outcome := O}}} = "
                                                       "rabbit_hot_backup_schedule:status(), O."),
                                           100);
    UNSCOPED_INFO(outcome << ", " << last_failure(broker));
    return outcome;
}

void expect_last_failure(const Broker& broker, const std::string& text) {
    std::string last;
    const auto is_told = [&] {
        last = last_failure(broker);
        return last.find(text) != std::string::npos;
    };
    try {
        wait_for("the last failure to be " + text, is_told);
    } catch (const std::exception& error) {
        FAIL(error.what() << ", it is " << last);
    }
}

std::vector<nlohmann::json> backups(const std::filesystem::path& repository) {
    if (!std::filesystem::exists(repository / "manifests")) {
        return {};
    }
    auto lines = run_cli({"list", "-r", repository, "--json"}).lines;
    std::erase_if(lines, [](const auto& line) { return line["message_type"] != "summary"; });
    for (auto& line : lines) {
        line.erase("age_seconds");  // the same backup is older the next time
    }
    return lines;
}

}  // namespace schedule_tests
