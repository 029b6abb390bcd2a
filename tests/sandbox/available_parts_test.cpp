// A cluster backup with a repository on each node, of which some are lost.
#include "tests/harness/skip.hpp"
#include "tests/sandbox/named_cluster.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <algorithm>

namespace available_parts_cases {

using namespace harness;
using namespace sandbox_test;
using Catch::Contains;

namespace {

CliResult run_in(const std::filesystem::path& repository, std::vector<std::string> arguments,
                 int exit_code) {
    arguments.insert(arguments.end(), {"--repository", repository});
    auto result =
        run_cli(arguments, {shared_broker().client_environment()}, std::chrono::minutes(5));
    CAPTURE(arguments, result.output, result.error_output);
    REQUIRE(result.exit_code == exit_code);
    return result;
}

bool lists_all(const CliResult& messages) {
    return std::ranges::count(messages.output, '\n') == cluster_messages;
}

}  // namespace

TEST_CASE("parts: each one has the definitions and its node's classic queues") {
    auto& filled = filled_cluster();
    const auto definitions = run_in(filled.own(0), {"definitions"}, 0).output;
    CHECK_THAT(definitions, Contains("quorum2"));
    CHECK_THAT(run_in(filled.own(0), {"history", "--queue", "classic1"}, 0).output,
               Contains("the part of rabbit@node-b"));
    for (std::size_t node = 0; node < NamedCluster::nodes; ++node) {
        const auto own = filled.own(node);
        const auto queue = "classic" + std::to_string(node);
        CHECK(run_in(own, {"definitions"}, 0).output == definitions);
        CHECK(lists_all(run_in(own, {"messages", "--queue", queue}, 0)));
        CHECK(lists_all(run_in(own, {"messages", "--queue", queue, "--since", "1 day ago"}, 0)));
        CHECK_THAT(run_in(own, {"show", "--all"}, 0).output, Contains(queue));
        CHECK_THAT(run_in(own, {"history", "--queue", queue}, 0).output, Contains(filled.in_own));
        run_in(own, {"diff", filled.in_own, "latest"}, 0);
        const auto found = run_in(own, {"search", " 39", "--json"}, 1);
        CHECK(found.line("match").at("queue") == queue);
        CHECK(found.line("summary").at("not_searched") == cluster_queues().size() - 1);
    }
}

TEST_CASE("parts: a restore names the queues that need another one, and continues with it") {
    skip_without_quorum_reader();
    auto& filled = filled_cluster();
    const auto& target = shared_broker();
    const TempDir scratch;
    const auto restore = [&](std::vector<std::string> arguments, int exit_code) {
        arguments.insert(arguments.begin(),
                         {"restore", filled.in_own, "--all", "--permissions", "--to-vhost",
                          "available parts", "--into", target.node(), "--cookie-file",
                          target.cookie_file(), "--scratch", scratch.path(), "--json"});
        return run_in(filled.own(1), arguments, exit_code);
    };
    CHECK_THAT(restore({"--dry-run", "--allow-minority"}, 1).output,
               Contains("is read from 1 of its 3 members (rabbit@node-b)"));
    const auto definitions = restore({"--dry-run", "--definitions-only"}, 0);
    CHECK(definitions.line("summary").at("queues") == cluster_queues().size());
    const auto most = restore({"--with", filled.own(2)}, 1);
    CHECK(most.line("summary").at("messages") == 8 * cluster_messages);
    CHECK_THAT(most.line("error").at("message").get<std::string>(),
               Contains("classic0") && Contains("the part of rabbit@node-a"));
    const auto rest = restore({"--with", filled.own(2), "--with", filled.own(0)}, 0);
    CHECK(rest.line("summary").at("earlier") == 8 * cluster_messages);
    for (const auto* queue : {"classic0", "classic1", "quorum0"}) {
        CHECK(transfer_tests::consume_all(target, "available parts", queue, std::nullopt).size() ==
              cluster_messages);
    }
}

TEST_CASE("parts: a corrupt manifest fails only the queues that need it") {
    auto& filled = filled_cluster();
    const TempDir files;
    const auto copy = files / "copy";
    std::filesystem::copy(filled.shared(), copy, std::filesystem::copy_options::recursive);
    const auto manifest =
        copy / "manifests" / (part_of(copy, filled.backup, "rabbit@node-a") + ".manifest");
    auto text = read_file(manifest);
    text.at(text.size() / 2) ^= 1;
    std::filesystem::remove(manifest);
    write_file(manifest, text);
    const auto read = run_in(copy, {"messages", filled.backup, "--queue", "quorum0"}, 0);
    CHECK(lists_all(read));
    CHECK_THAT(read.error_output, Contains("the part of rabbit@node-a"));
    run_in(copy, {"messages", filled.backup, "--queue", "classic0"}, 3);
    run_in(copy, {"definitions", filled.backup}, 0);
    run_in(copy, {"show", filled.backup}, 0);
    run_in(copy, {"diff", filled.backup, filled.backup}, 0);
}

TEST_CASE("parts: a minority of the members is read only on request") {
    skip_without_quorum_reader();
    auto& filled = filled_cluster();
    const TempDir files;
    filled.cluster.back_up(files / "alone", "this_node => true");
    const auto warning = Contains("is read from 1 of its 3 members (rabbit@node-a)");
    for (const auto& repository : {filled.own(0), files / "alone"}) {
        const int refused = repository == filled.own(0) ? 10 : 1;
        for (const auto* queue : {"quorum0", "stream0"}) {
            CHECK_THAT(run_in(repository, {"messages", "--queue", queue}, refused).error_output,
                       Contains("--allow-minority"));
            const auto read =
                run_in(repository, {"messages", "--queue", queue, "--allow-minority"}, 0);
            CHECK(lists_all(read));
            CHECK_THAT(read.error_output, warning);
            CHECK_THAT(
                run_in(repository,
                       {"messages", "--queue", queue, "--allow-minority", "--since", "1 day ago"},
                       0)
                    .error_output,
                warning);
            CHECK_THAT(run_in(repository, {"search", "39", "--queue", queue, "--allow-minority"}, 0)
                           .error_output,
                       warning);
        }
        CHECK_THAT(
            run_in(repository, {"messages", "--queue", "classic1", "--allow-minority"}, refused)
                .error_output,
            Contains("rabbit@node-b") && !Contains("--allow-minority"));
    }
}

TEST_CASE("parts: a drill boots a majority, and is not recorded") {
    auto& filled = filled_cluster();
    const TempDir scratch;
    const auto result =
        drill(filled.own(1), filled.in_own, scratch.path(), {"--with", filled.own(2)});
    INFO(result.output << result.error_output);
    CHECK(result.exit_code == 10);
    const auto summary = result.line("summary");
    CHECK(summary.at("differences") == 0);
    CHECK(summary.at("counts").at("queues_out_of_reach") == 1);
    CHECK(summary.at("unavailable").at(0) == "rabbit@node-a");
    CHECK(summary.at("recorded") == false);
}

}  // namespace available_parts_cases
