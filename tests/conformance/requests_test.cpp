// The requests of real scheduled rounds, counted at a relay in front of the server.
#include "tests/conformance/backend.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/runs.hpp"

#include <catch2/catch.hpp>

#include <iostream>
#include <random>

namespace requests_cases {

using namespace std::chrono_literals;

namespace {

struct Count {
    std::size_t all = 0;
    std::size_t put_or_list = 0;
    std::map<std::string, std::size_t> by_subject = {};
};

bool is_put_or_list(const StandInRequest& request) {
    const bool has_query = request.target.find('?') != std::string::npos;
    return request.method == "PUT" || request.method == "POST" ||
           (request.method == "GET" && has_query);
}

std::string subject_of(const StandInRequest& request) {
    for (const char* name : {"lock.claims", "writers", "claims", "manifests", "clusters", "packs",
                             "marks", "repository.json"}) {
        if (request.target.find(name) != std::string::npos) {
            return name;
        }
    }
    return "other";
}

class Scene {
public:
    explicit Scene(std::size_t nodes)
        : cluster_(nodes, {.environment = backend_.environment_through(relay_)}) {
        set_on_all("repository", '"' + backend_.address(backend_.new_prefix()) + '"');
        harness::AmqpClient client(cluster_.at(0).amqp_port());
        client.declare_queue("orders");
        client.publish("", "orders", "one of them");
    }

    void keep(int backups) {
        set_on_all("retention", "[{keep_last," + std::to_string(backups) + "}]");
    }

    void move_to_new_repository(std::initializer_list<std::size_t> nodes) {
        const auto address = backend_.address(backend_.new_prefix());
        for (const std::size_t node : nodes) {
            schedule_tests::set(cluster_.at(node), "repository", '"' + address + '"');
        }
    }

    Count round(const char* title) {
        auto counted = count([&] {
            REQUIRE(schedule_tests::run_now(cluster_.at(0)) == "done");
            for (std::size_t node = 0; node < cluster_.size(); ++node) {
                harness::wait_for("the end of the round", 5min,
                                  [&] { return schedule_tests::is_idle(cluster_.at(node)); });
            }
            look();
        });
        REQUIRE(counted.put_or_list > 0);
        std::cout << cluster_.size() << " nodes, " << title << ": " << counted.all << " requests, "
                  << counted.put_or_list << " PUT or LIST";
        for (const auto& [subject, number] : counted.by_subject) {
            std::cout << "; " << subject << ' ' << number;
        }
        std::cout << '\n';
        return counted;
    }

    // Of three rounds, the one with the fewest requests: waiting for a lock adds some.
    Count cheapest_round(const char* title) {
        return std::ranges::min({round(title), round(title), round(title)}, {}, &Count::all);
    }

    // The requests of a round with this many new megabytes of replicated messages.
    std::size_t replicated_round(bool shares, std::size_t megabytes) {
        set_on_all("share_replicas", shares ? "true" : "false");
        harness::AmqpClient client(cluster_.at(0).amqp_port());
        for (const std::string type : {"quorum", "stream"}) {
            client.declare_queue(type, {.arguments = {{"x-queue-type", {type}}}});
            for (std::size_t n = 0; n < 10 * megabytes; ++n) {
                std::string body(50'000, 0);
                std::ranges::generate(body, [&] { return static_cast<char>(random_()); });
                client.publish("", type, body);
            }
        }
        return round(((shares ? "shared, " : "separate, ") + std::to_string(megabytes) + " MB")
                         .c_str())
            .all;
    }

    // What the page and a scrape of the metrics ask for.
    void look() {
        for (std::size_t node = 0; node < cluster_.size(); ++node) {
            cluster_.at(node).eval(
                "#{<<\"newest\">> := #{}} = rabbit_hot_backup_catalogue:summary(),"
                " rabbit_hot_backup:status(),"
                " rabbit_hot_backup_space:check(), rabbit_hot_backup_status:document([]), ok.",
                2min);
        }
    }

    Count count(const std::function<void()>& action) {
        const auto before = static_cast<std::ptrdiff_t>(relay_.requests().size());
        action();
        auto requests = relay_.requests();
        requests.erase(requests.begin(), requests.begin() + before);
        Count counted{requests.size(),
                      static_cast<std::size_t>(std::ranges::count_if(requests, is_put_or_list))};
        for (const auto& request : requests) {
            ++counted.by_subject[subject_of(request)];
        }
        return counted;
    }

private:
    void set_on_all(const std::string& setting, const std::string& value) {
        for (std::size_t node = 0; node < cluster_.size(); ++node) {
            schedule_tests::set(cluster_.at(node), setting, value);
        }
    }

    conformance::Backend& backend_ = conformance::Backend::under_test();
    StandIn relay_{[this](const StandInRequest& request) { return backend_.forward(request); }};
    harness::Cluster cluster_;
    std::mt19937 random_{1};
};

}  // namespace

TEST_CASE("a node's round takes at most 40 requests, and a look at its backups none") {
    Scene scene(1);
    scene.keep(100);
    scene.cheapest_round("first rounds");
    const auto round = scene.cheapest_round("nothing to delete");
    CHECK(round.all <= 40);
    CHECK(round.put_or_list <= 15);
    CHECK(scene.count([&] { scene.look(); }).all == 0);
    scene.keep(6);
    CHECK(scene.cheapest_round("one deletion").all <= 60);
}

TEST_CASE("a cluster's round takes at most 120 requests") {
    Scene scene(3);
    scene.keep(100);
    scene.round("first round");
    const auto round = scene.cheapest_round("nothing to delete");
    CHECK(round.all <= 120);
    CHECK(round.put_or_list <= 45);
    CHECK(!round.by_subject.contains("writers"));
    scene.keep(3);
    const auto deletion = scene.cheapest_round("one deletion");
    CHECK(deletion.all <= 160);
    CHECK(deletion.put_or_list <= 45);

    scene.keep(100);
    for (const std::size_t megabytes : {1U, 40U}) {
        const auto separate = scene.replicated_round(false, megabytes);
        CHECK(scene.replicated_round(true, megabytes) <= separate * 13 / 10);
    }

    scene.move_to_new_repository({0});
    scene.move_to_new_repository({1, 2});
    CHECK(!scene.round("two repositories").by_subject.contains("writers"));
}

}  // namespace requests_cases
