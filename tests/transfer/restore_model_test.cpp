// A seeded model of the restore job on a real broker, checked against a ledger of what the clients
// published. HOT_BACKUP_SOAK=1 plays more seeds; HOT_BACKUP_SEED=N plays only that one.
#include "sidecar/repository/open.hpp"
#include "sidecar/transfer/restore/restore_job.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/rabbitmq.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/harness/wait.hpp"
#include "tests/transfer/two_brokers.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace restore_model_cases {

namespace {

using namespace hot_backup;
using namespace transfer_tests;
using namespace std::chrono_literals;
using Bodies = std::multiset<std::string>;

constexpr std::size_t model_body_size = 20;

struct Interruption {};

struct Attempt final : RestoreListener {
    void predicted(const TransferPlan& plan,
                   const std::map<QueueName, ExpectedCount>& counts) override {
        for (const auto& queue : plan.queues) {
            messages += counts.at(queue.move.from).messages;
        }
    }
    void declared(const TransferPlan&, std::uint64_t) override { interrupt_if_due(); }
    void progress(const PlannedQueue&, std::uint64_t done, std::uint64_t) override {
        messages = done;
        interrupt_if_due();
    }
    void interrupt_if_due() const {
        if (messages == interrupt_at) {
            throw Interruption{};
        }
    }

    std::optional<std::uint64_t> interrupt_at;
    std::uint64_t messages = 0;  // predicted or sent
    enum class End { complete, incomplete, interrupted } end = End::complete;
    std::size_t full_queues = 0;
    std::string hint;
};

struct ModelQueue {
    std::string name;
    harness::QueueOptions options;
    std::size_t capacity = SIZE_MAX;
    bool exists = true;
    Bodies selected;
    Bodies live;  // must survive the restore
};

class RestoreModel {
public:
    RestoreModel(unsigned seed, std::set<std::string>& coverage)
        : random_(seed), prefix_("model." + std::to_string(seed) + "."), coverage_(coverage) {}

    void play() {
        request_.scope.selection.queues = {"//" + prefix_ + "*"};
        request_.scratch = directory_.path();
        request_.selector = "latest";
        request_.messages.text = below(3) == 0 ? "wanted" : "";
        queues_ = {create_queue("a"), create_queue("b")};
        back_up();
        for (auto& queue : queues_) {
            suffer_accident(queue);
        }
        for (unsigned attempts = 0; !attempt(attempts < 3); ++attempts) {
            REQUIRE(attempts < 8);
        }
        if (below(2) == 0) {
            note("repeat");
            request_.non_empty = NonEmptyPolicy::only_missing;
            CHECK(run(false, {}, first_backup_).messages == 0);
        }
        for (auto& queue : queues_) {
            INFO(queue.name << ":" << steps_);
            queue.live.merge(queue.selected);
            const auto found = drain(queue);
            CHECK(found.size() == queue.live.size());
            CHECK((found == queue.live));
            client_.delete_queue(queue.name);
        }
    }

private:
    std::size_t below(std::size_t limit) { return random_() % limit; }

    void note(const std::string& step) {
        steps_ += " " + step + ";";
        coverage_.insert(step);
    }

    // More than one batch, so that an interruption leaves a part behind.
    ModelQueue create_queue(const std::string& suffix) {
        const auto messages = 1400 + below(1200);
        const bool quorum = below(2) == 0;
        ModelQueue queue;
        queue.name = prefix_ + suffix;
        queue.options = of_type(quorum ? "quorum" : "classic");
        const auto set = [&](const char* name, std::size_t value) {
            queue.options.arguments.push_back({name, {static_cast<std::int64_t>(value)}});
            steps_ += std::string(quorum ? " quorum " : " classic ") + name + ";";
        };
        if (const auto kind = below(4); kind < 2) {
            queue.capacity = messages + below(20);
            // From 4.3 a quorum queue also counts the properties.
            const auto size =
                model_body_size +
                (quorum && harness::tested_version() >= RabbitmqVersion{4, 3, 0} ? 4 : 0);
            set(kind == 0 ? "x-max-length" : "x-max-length-bytes",
                queue.capacity * (kind == 0 ? 1 : size));
        } else if (kind == 2) {
            set(quorum ? "x-delivery-limit" : "x-max-priority", 5);
        } else {
            set("x-message-ttl", 3'600'000);
            queue.options.arguments.push_back(
                {"x-dead-letter-exchange", {std::string("amq.direct")}});
        }
        client_.declare_queue(queue.name, queue.options);
        for (const auto& body : publish(queue, messages)) {
            (body.starts_with(request_.messages.text) ? queue.selected : queue.live).insert(body);
        }
        return queue;
    }

    Bodies publish(const ModelQueue& queue, std::size_t messages) {
        harness::AmqpClient publisher(broker_.amqp_port());
        Bodies bodies;
        for (std::size_t n = 0; n < messages; ++n) {
            auto body = (n % 5 == 0 ? "other " : "wanted ") + std::to_string(++published_);
            body.resize(model_body_size, ' ');
            publisher.send("", queue.name, body);
            bodies.insert(body);
        }
        wait_for_confirms(publisher, messages);
        return bodies;
    }

    // The clients themselves never cause an eviction.
    void publish_live(ModelQueue& queue) {
        if (queue.exists) {
            queue.live.merge(publish(queue, std::min(below(40), queue.capacity - length(queue))));
        }
    }

    void purge(ModelQueue& queue) {
        client_.purge_queue(queue.name);
        queue.live.clear();
    }

    void suffer_accident(ModelQueue& queue) {
        if (const auto accident = below(5); accident == 0) {
            note("still there");
            request_.non_empty = NonEmptyPolicy::only_missing;
        } else if (accident == 1) {
            note("deleted");
            client_.delete_queue(queue.name);
            queue.live.clear();
            queue.exists = false;
        } else {
            purge(queue);
        }
        publish_live(queue);
    }

    void back_up() {
        const auto created = harness::create_backup(broker_, repository_);
        REQUIRE(created.exit_code == 0);
        if (first_backup_.empty()) {
            first_backup_ = open_repository(repository_).resolve("latest");
        }
    }

    std::size_t length(const ModelQueue& queue) const {
        return queue.exists ? count(broker_, "/", queue.name) : 0;
    }

    std::size_t total_length() const { return length(queues_[0]) + length(queues_[1]); }

    Bodies drain(const ModelQueue& queue) const {
        Bodies bodies;
        for (const auto& delivery : consume_all(broker_, "/", queue.name)) {
            bodies.insert(delivery.body);
        }
        await_settled(broker_, queue.name);
        return bodies;
    }

    // A dry run, the run, and the operator's reaction. Returns whether the restore is complete.
    bool attempt(bool may_interrupt) {
        INFO(steps_);
        const auto before = total_length();
        const auto dry = run(true, {});
        REQUIRE(total_length() == before);
        const auto interrupt_at = below(5) == 0 ? 0 : below(2500);
        const auto real = run(false, may_interrupt ? std::optional(interrupt_at) : std::nullopt);
        CAPTURE(before, real.messages, real.hint);
        for (auto& queue : queues_) {
            queue.exists = true;
        }
        if (real.end == Attempt::End::interrupted) {
            disturb();
            return false;
        }
        REQUIRE(dry.full_queues == real.full_queues);
        if (real.full_queues > 0) {
            REQUIRE_THAT(real.hint, Catch::Contains("--allow-eviction"));
            REQUIRE((real.full_queues < queues_.size() || total_length() == before));
            make_room();
            return false;
        }
        REQUIRE(dry.messages == total_length() - before);
        if (real.end == Attempt::End::incomplete) {
            note("purge reported");
            REQUIRE(emptied_);
            REQUIRE_THAT(real.hint, Catch::Contains("--missing"));
            request_.non_empty = NonEmptyPolicy::only_missing;
        }
        return real.end == Attempt::End::complete;
    }

    // The ledger must agree that a queue would overflow. Its consumer then finds every live
    // message.
    void make_room() {
        note("eviction refused");
        const auto full = std::ranges::find_if(queues_, [](const ModelQueue& queue) {
            return queue.live.size() + queue.selected.size() > queue.capacity;
        });
        REQUIRE(full != queues_.end());
        REQUIRE(std::ranges::includes(drain(*full), full->live));
        full->live.clear();
        emptied_ = true;
    }

    void disturb() {
        note("interrupted");
        auto& queue = queues_[below(queues_.size())];
        if (below(3) == 0) {
            note("purge");
            purge(queue);
            emptied_ = true;
        }
        publish_live(queue);
        if (below(2) == 0) {
            note("new backup");
            back_up();
        }
    }

    Attempt run(bool dry_run, std::optional<std::uint64_t> interrupt_at,
                const std::string& backup = "latest") {
        RestoreEnvironment environment;
        const auto& repository =
            environment.repositories.emplace_back(open_repository(repository_));
        environment.connect = [&] { return connect_to(broker_); };
        environment.choose_backup = [&] {
            return read_origin(repository, repository.resolve(backup));
        };
        request_.dry_run = dry_run;
        Attempt result;
        result.interrupt_at = interrupt_at;
        try {
            for (const auto& failure : restore_queues(request_, environment, result).failures) {
                result.end = Attempt::End::incomplete;
                result.full_queues += failure.cause() == ErrorCause::eviction ? 1U : 0U;
                result.hint += failure.what() + (": " + failure.hint());
            }
        } catch (const Interruption&) {
            result.end = Attempt::End::interrupted;
        }
        for (const auto& queue : queues_) {
            await_deliveries(broker_, queue.name);
        }
        return result;
    }

    std::mt19937 random_;
    std::string prefix_;
    std::set<std::string>& coverage_;
    harness::Broker& broker_ = source_broker();
    harness::AmqpClient client_{broker_.amqp_port()};
    harness::TempDir directory_;
    std::filesystem::path repository_ = directory_.path() / "repository";
    RestoreRequest request_;
    std::vector<ModelQueue> queues_;
    std::string first_backup_;
    std::size_t published_ = 0;
    bool emptied_ = false;
    std::string steps_;
};

TEST_CASE("the restore model: live messages survive, and each selected one arrives once") {
    harness::skip_without_quorum_reader();
    const char* only = std::getenv("HOT_BACKUP_SEED");
    const unsigned first = only != nullptr ? static_cast<unsigned>(std::stoul(only)) : 0;
    const unsigned seeds = only != nullptr ? 1 : harness::is_soak() ? 60 : 8;
    std::set<std::string> coverage;
    for (unsigned seed = first; seed < first + seeds; ++seed) {
        CAPTURE(seed);
        RestoreModel(seed, coverage).play();
    }
    for (const auto* step :
         {"interrupted", "new backup", "purge reported", "eviction refused", "repeat"}) {
        CAPTURE(step);
        CHECK((only != nullptr || coverage.contains(step)));
    }
}

}  // namespace

}  // namespace restore_model_cases
