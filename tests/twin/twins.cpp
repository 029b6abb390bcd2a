#include "tests/twin/twins.hpp"

#include "tests/harness/cluster.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/twin/observations.hpp"
#include "tests/twin/player.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <array>

namespace twin {
namespace {

constexpr std::int64_t kibibyte = 1024;
constexpr std::int64_t mebibyte = 1024 * kibibyte;

// The bounds in docs/reference/production.md, for each node.
constexpr std::int64_t largest_memory_limit = 256 * mebibyte;
constexpr std::int64_t idle_binaries = 4 * mebibyte;
constexpr std::int64_t idle_memory = 32 * mebibyte;
constexpr std::int64_t idle_memory_per_queue = 16 * kibibyte;
constexpr std::int64_t idle_processes = 60;
constexpr std::int64_t idle_programs = 2 + 12;  // with the workers of a continuous schedule
constexpr std::int64_t idle_disk_use = 4 * mebibyte;

// Waits for the condition, and leaves the failure to the caller's assertions.
template <class Condition>
void give_time(std::chrono::seconds patience, Condition&& condition) {
    const auto deadline = std::chrono::steady_clock::now() + patience;
    harness::wait_for("the twins", patience + harness::default_deadline, [&] {
        const bool is_last = std::chrono::steady_clock::now() >= deadline;
        return condition() || is_last;
    });
}

std::string lines_only_in(const Facts& these, const Facts& others, const std::string& prefix) {
    std::string lines;
    for (const auto& fact : these) {
        if (!others.contains(fact)) {
            lines += prefix + fact + '\n';
        }
    }
    return lines;
}

std::string state_differences(const harness::Broker& plain, const harness::Broker& with_plugin) {
    const auto expected = state_of(plain);
    const auto found = state_of(with_plugin);
    return lines_only_in(expected, found, "only without the plugin: ") +
           lines_only_in(found, expected, "only with the plugin: ");
}

void compare_lines(const Lines& without_plugin, const Lines& with_plugin) {
    const auto [expected, found] = std::ranges::mismatch(without_plugin, with_plugin);
    if (expected != without_plugin.end() && found != with_plugin.end()) {
        REQUIRE(*found == *expected);
    }
    REQUIRE(with_plugin.size() == without_plugin.size());
}

bool has_code_of_plugin(const harness::Broker& node) {
    const auto modules = node.eval(R"(
        length([Name || {Name, _, _} <- code:all_available(),
                        lists:prefix("rabbit_hot_backup", Name)]).)");
    return modules.as_unsigned() != 0U;
}

// Otherwise the comparison would prove little.
void await_undo_log(const harness::Broker& node) {
    harness::wait_for("the undo log of " + node.node(), [&] {
        return node.eval("catch maps:get(problem, rabbit_hot_backup_undo_log:status()).")
            .is_atom("none");
    });
}

}  // namespace

Twins Twins::start() {
    harness::skip_without_undo_log();
    return {};
}

Twins::Twins() {
    REQUIRE_FALSE(has_code_of_plugin(plain_.at(Node::first)));
    const auto headroom = watermark - footprint_of(plain_.at(Node::first)).memory;
    memory_limit_ = std::min(headroom / 4, largest_memory_limit);
}

void Twins::start_second_nodes() {
    plain_.start_second_node();
    protected_.start_second_node();
    compare_state();
}

void Twins::compare(const Script& script, std::chrono::seconds patience) {
    const auto& plain_node = plain_.at(script.node);
    const auto& protected_node = protected_.at(script.node);
    Player plain_player(plain_, script);
    Player protected_player(protected_, script);
    await_undo_log(protected_node);
    for (std::size_t number = 0; number < script.acts.size(); ++number) {
        INFO(script.name << ", act " << number + 1);
        const auto expected = plain_player.play(script.acts[number]);
        INFO("the twin without the plugin has played it");
        const auto plain_binaries = footprint_of(plain_node).binaries;
        const auto found = protected_player.play(script.acts[number]);
        const auto binaries_under_load = footprint_of(protected_node).binaries - plain_binaries;
        CHECK(binaries_under_load <= memory_limit_ + idle_binaries);
        compare_lines(expected, found);
        compare_idle_footprint(script.node, patience);
        compare_state();
    }
    await_undo_log(protected_node);
    REQUIRE(harness::running_members(plain_node) == plain_.nodes().size());
}

void Twins::compare_state() const {
    for (std::size_t number = 0; number < plain_.nodes().size(); ++number) {
        const auto& plain = plain_.nodes()[number];
        const auto& with_plugin = protected_.nodes()[number];
        INFO(plain.node());
        std::string differences;
        give_time(std::chrono::seconds(30), [&] {
            differences = state_differences(plain, with_plugin);
            return differences.empty();
        });
        differences += lines_only_in(incidents_of(with_plugin), incidents_of(plain),
                                     "only in the log with the plugin: ");
        if (!differences.empty()) {
            FAIL(differences << "The end of that log:\n" << with_plugin.end_of_log());
        }
    }
}

void Twins::compare_idle_footprint(Node node, std::chrono::seconds patience) const {
    roll_over_write_ahead_log(plain_.at(node));
    roll_over_write_ahead_log(protected_.at(node));
    Footprint extra;
    std::int64_t allowed_memory = 0;
    give_time(patience, [&] {
        const auto found = footprint_of(protected_.at(node));
        const auto expected = footprint_of(plain_.at(node));
        const auto of_rabbitmq = std::max<std::int64_t>(0, found.messages - expected.messages);
        extra = {found.binaries - expected.binaries - of_rabbitmq,
                 found.memory - expected.memory - of_rabbitmq, found.processes - expected.processes,
                 found.programs - expected.programs};
        allowed_memory = idle_memory + expected.queues * idle_memory_per_queue;
        return extra.binaries <= idle_binaries && extra.memory <= allowed_memory &&
               extra.processes <= idle_processes && extra.programs <= idle_programs;
    });
    INFO("with the plugin: " << largest_holders_of(protected_.at(node)));
    CHECK(extra.binaries <= idle_binaries);
    CHECK(extra.memory <= allowed_memory);
    CHECK(extra.processes <= idle_processes);
    CHECK(extra.programs <= idle_programs);
}

void Twins::compare_disk_use() {
    for (const auto* site : {&plain_, &protected_}) {
        // That deletes the message store, which frees its space whenever it sees fit.
        site->at(Node::first)
            .call("rabbit_vhost", "delete", {erlang::binary(vhost), erlang::binary("tests")});
        site->back_up();
        std::ranges::for_each(site->nodes(), roll_over_write_ahead_log);
    }
    for (std::size_t number = 0; number < plain_.nodes().size(); ++number) {
        std::int64_t extra_disk_use = 0;
        give_time(harness::default_deadline, [&] {
            extra_disk_use =
                disk_use_of(protected_.nodes()[number]) - disk_use_of(plain_.nodes()[number]);
            return extra_disk_use <= idle_disk_use;
        });
        CHECK(extra_disk_use <= idle_disk_use);
    }
}

}  // namespace twin
