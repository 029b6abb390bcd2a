// Runs the steps of comparison.txt with one build, and records the exit status and output of each,
// and the broker's state afterwards. tests/matrix/compare.sh runs it once for each build.
//
// The broker has the ordinary broker's applications. They work only in the steps that say so, which
// makes two transcripts comparable message by message.
#include "sidecar/base/environment.hpp"
#include "sidecar/base/shell_word.hpp"
#include "tests/compatibility/machine.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/live_queues.hpp"
#include "tests/harness/time_zone.hpp"
#include "tests/ordinary/site.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace transcript_cases {
namespace {

using namespace harness;
using namespace std::chrono_literals;
using hot_backup::shell_word;
using nlohmann::json;

std::string required_variable(const char* name) {
    const auto value = hot_backup::environment_value(name);
    INFO(name);
    REQUIRE(value);
    return *value;
}

class ScriptedBroker {
public:
    ScriptedBroker() : cluster_(std::stoul(required_variable("HOT_BACKUP_TEST_NODES")), install()) {
        add_vhost(node(), "shop");
        for (const auto* vhost : {"/", "shop"}) {
            for (auto& profile : ordinary::profiles_of_a_vhost()) {
                profile.vhost = vhost;
                const auto& home = member(applications_.size() % cluster_.size());
                applications_.emplace_back(profile, home, history_).pause();
            }
        }
    }

    json run(const std::string& step) {
        json record{{"step", step}, {"status", 0}, {"output", ""}, {"errors", ""}};
        if (step == "@publish") {
            publish();
        } else if (step == "@consume") {
            record["state"]["consumed"] = consume();
        } else if (step == "@upgrade") {
            upgrade();
        } else {
            const auto result = type(step);
            record["status"] = result.exit_code;
            record["output"] = result.output;
            record["errors"] = result.error_output;
        }
        for (std::size_t number = 0; number < cluster_.size(); ++number) {
            compatibility::await_jobs(member(number));
            record["nodes"].push_back(member(number).node());
        }
        record["state"]["definitions"] = definitions();
        for (const auto& [vhost, name] : work_queues()) {
            record["state"]["depths"][vhost + '/' + name] = depth(vhost, name);
        }
        return record;
    }

private:
    // Node names are random, and their order decides which node leads and names a backup.
    Broker& member(std::size_t rank) {
        std::vector<Broker*> members(cluster_.size());
        for (std::size_t number = 0; number < members.size(); ++number) {
            members[number] = &cluster_.at(number);
        }
        std::ranges::sort(members, {}, &Broker::node);
        return *members.at(rank);
    }

    Broker& node() { return member(0); }
    std::string build() const { return files_ / "build"; }

    BrokerOptions install() const {
        std::filesystem::create_symlink(required_variable("HOT_BACKUP_TEST_FROM"), build());
        BrokerOptions options{
            .plugins = {"rabbitmq_management", "rabbitmq_shovel"},
            .environment = {{"TZ", harness::zone_at_noon()}, {"TMPDIR", files_.path()}}};
        compatibility::use_build(options, build());
        return options;
    }

    void upgrade() {
        applications_.clear();
        for (auto number = cluster_.size(); number-- > 0;) {
            member(number).stop();
        }
        std::filesystem::remove(build());
        std::filesystem::create_symlink(this_build_, build());
        for (std::size_t number = 0; number < cluster_.size(); ++number) {
            member(number).start();
        }
        cluster_.wait_until_whole();
    }

    Result type(const std::string& command) {
        return node().shell(
            "PATH=" + shell_word(build()) + "/sidecar:$PATH" + " OFFSITE=" +
                shell_word(offsite_.path) + " AMQP_PORT=" + std::to_string(node().amqp_port()) +
                " HTTP_PORT=" + std::to_string(node().management_port()) + "; . " +
                shell_word(source_path("tests/compatibility/functions.sh")) + "; " + command,
            10min);
    }

    json definitions() { return json::parse(type("api GET definitions").output); }

    std::set<std::pair<std::string, std::string>> work_queues() {
        const auto names = node().eval(R"(iolist_to_binary(rabbit_json:encode(
            [[Vhost, Name] || Q <- rabbit_amqqueue:list(),
                              amqqueue:get_type(Q) =/= rabbit_stream_queue,
                              {resource, Vhost, queue, Name} <- [amqqueue:get_name(Q)]])).)");
        return json::parse(names.as<erlang::Binary>()->bytes);
    }

    std::size_t depth(const std::string& vhost, const std::string& queue) {
        std::optional<std::size_t> messages;
        wait_for("the leader of " + queue, [&] {
            messages = depth_of(node(), queue, vhost);
            return messages.has_value();
        });
        return *messages;
    }

    void publish() {
        constexpr std::size_t burst = 30;
        for (auto& application : applications_) {
            const auto& profile = application.profile();
            const auto expected = depth(profile.vhost, profile.queue) + burst;
            application.add_backlog(burst);
            wait_for("the backlog of " + application.address(),
                     [&] { return depth(profile.vhost, profile.queue) == expected; });
        }
    }

    json consume() {
        json queues;
        for (const auto& [vhost, name] : work_queues()) {
            queues[vhost + '/' + name] = consume(vhost, name);
        }
        return queues;
    }

    // A line for each message, in the order of delivery.
    std::string consume(const std::string& vhost, const std::string& queue) {
        std::string lines;
        auto left = depth(vhost, queue);
        AmqpClient client(node().amqp_port(), vhost);
        client.consume(queue, 1000);
        for (; left > 0; --left) {
            const auto message = client.next_delivery(2min).value();
            const auto digest = std::hash<std::string>()(message.properties + message.body);
            lines += message.exchange + ' ' + message.routing_key + ' ' +
                     message.body.substr(0, 20) + ' ' + std::to_string(digest) + '\n';
            client.acknowledge(message.tag);
        }
        wait_for("the acknowledgements of " + queue, [&] { return depth(vhost, queue) == 0; });
        return lines;
    }

    std::string this_build_ = required_variable("HOT_BACKUP_TEST_INTO");
    schedule_tests::OtherDiskIfPossible offsite_;
    TempDir files_;
    Cluster cluster_;
    ordinary::History history_;
    std::list<ordinary::Application> applications_;
};

}  // namespace

TEST_CASE("the steps are recorded") {
    std::ifstream steps(source_path("tests/compatibility/comparison.txt"));
    std::ofstream transcript(required_variable("HOT_BACKUP_TEST_TRANSCRIPT"));
    ScriptedBroker broker;
    for (std::string line; std::getline(steps, line);) {
        if (!line.empty() && !line.starts_with('#') && !line.starts_with(' ')) {
            INFO(line);
            transcript << broker.run(line) << '\n' << std::flush;
            REQUIRE(transcript.good());
        }
    }
}

}  // namespace transcript_cases
