#include "tests/twin/script.hpp"

#include <algorithm>
#include <initializer_list>
#include <random>

namespace twin {
namespace {

constexpr std::size_t megabyte = 1'000'000;

// Each choice is independent of the others. The operands of a braced list are evaluated in order,
// so a seed gives the same script with every compiler.
class Author {
public:
    explicit Author(std::uint32_t seed) : engine_(seed) {}

    void add_queues(Script& script) {
        for (std::size_t number = 0; number < used_queues; ++number) {
            script.queues.push_back(
                {one_of({QueueKind::classic, QueueKind::classic, QueueKind::priorities,
                         QueueKind::auto_delete, QueueKind::quorum}),
                 below(2) == 0});
        }
        const Queue idle{.is_in_fanout = true};
        script.queues.resize(used_queues + one_of<std::size_t>({0, 2, 10}), idle);
    }

    Act traffic(const Script& script) {
        bytes_left_ = 24 * megabyte;
        Act act;
        for (std::size_t queue = 0; queue < script.queues.size(); ++queue) {
            act.emplace_back(Declare{queue});
            if (queue < used_queues && below(2) == 0) {
                act.emplace_back(subscription(queue));
            }
        }
        for (int steps = 0; steps < 30; ++steps) {
            act.push_back(below(2) == 0 ? publication() : other_step(script));
        }
        if (below(6) == 0) {
            act.insert(act.end() - 15, BackUp{});
        }
        return act;
    }

    // Receives what is left in the queues that had clients, and deletes all.
    static Act ending(const Script& script) {
        Act act;
        for (std::size_t queue = 0; queue < script.queues.size(); ++queue) {
            if (queue < used_queues) {
                act.emplace_back(Subscribe{queue});
            } else {
                act.emplace_back(Get{queue});
            }
            act.emplace_back(Remove{queue});
        }
        return act;
    }

private:
    static constexpr std::size_t used_queues = 5;

    std::size_t below(std::size_t limit) { return engine_() % limit; }

    template <class Value>
    Value one_of(std::initializer_list<Value> values) {
        return values.begin()[below(values.size())];
    }

    Subscribe subscription(std::size_t queue) {
        return {queue, one_of<std::uint16_t>({1, 3, 20, 250, 0, 0}),
                one_of({Habit::needs_no_acknowledgement, Habit::acknowledges_at_once,
                        Habit::holds_small, Habit::holds_small, Habit::holds_all})};
    }

    Step publication() {
        auto size = one_of<std::size_t>({100, 100, 1000, 5000, 70'000, megabyte, 16 * megabyte});
        if (size > bytes_left_) {
            size = 100;
        }
        const auto affordable = std::clamp<std::size_t>(bytes_left_ / 4 / size, 1, 100);
        const auto count = 1 + below(affordable);
        bytes_left_ -= std::min(bytes_left_, count * size);
        return Publish{below(5) == 0 ? fanout : below(used_queues), count, size, below(3) != 0,
                       one_of<std::uint8_t>({0, 0, 1, 5})};
    }

    Step other_step(const Script& script) {
        const auto queue = below(used_queues);
        const bool is_classic = script.queues[queue].kind != QueueKind::quorum;
        const auto choice = below(12);
        if (choice < 3) {
            return subscription(queue);
        }
        if (choice < 7) {
            return Settle{queue, one_of<std::size_t>({10, 50, 90, 100}),
                          static_cast<std::uint32_t>(engine_()), below(5) == 0};
        }
        if (choice == 7) {
            return Disconnect{queue};
        }
        if (choice == 8) {
            return Remove{queue, one_of({Removal::purge, Removal::deletion, Removal::expiry})};
        }
        if (choice == 9 && is_classic) {
            return Limit{queue, below(20)};
        }
        return Get{queue, 1 + below(20)};
    }

    std::mt19937 engine_;
    std::size_t bytes_left_ = 0;
};

}  // namespace

Script held_deliveries() {
    return {.name = "held deliveries",
            .queues = {Queue{}},
            .acts = {{Subscribe{.habit = Habit::holds_small}, Publish{.count = 300},
                      Publish{.count = 200, .size = megabyte}},
                     {Settle{}, Remove{}}}};
}

Script wide_fanout() {
    Script script{.name = "wide fanout"};
    script.queues.resize(60, Queue{.is_in_fanout = true});
    Act filling;
    Act emptying{Subscribe{}};
    for (std::size_t queue = 0; queue < script.queues.size(); ++queue) {
        filling.emplace_back(Declare{queue});
        emptying.emplace_back(Remove{queue});
    }
    filling.emplace_back(Publish{.queue = fanout, .count = 40, .size = megabyte / 2});
    script.acts = {filling, emptying};
    return script;
}

Script random_traffic(std::uint32_t seed) {
    Author author(seed);
    Script script{.name = "seed " + std::to_string(seed)};
    author.add_queues(script);
    script.acts = {author.traffic(script), author.traffic(script), Author::ending(script)};
    return script;
}

Script random_traffic(std::uint32_t seed, const Procedure& procedure) {
    Author author(seed);
    Script script{.name = procedure.name + ", seed " + std::to_string(seed),
                  .node = procedure.node};
    author.add_queues(script);
    for (auto& queue : script.queues) {
        if (queue.kind == QueueKind::quorum && !procedure.allows_quorum_queues) {
            queue.kind = QueueKind::classic;
        }
    }
    script.acts.push_back(author.traffic(script));
    if (procedure.erases_node) {
        script.acts.push_back(Author::ending(script));
    }
    for (const auto& stage : procedure.stages) {
        script.acts.push_back({stage});
    }
    script.acts.push_back(author.traffic(script));
    script.acts.push_back(Author::ending(script));
    return script;
}

}  // namespace twin
