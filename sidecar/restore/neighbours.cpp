#include "sidecar/restore/neighbours.hpp"

#include "erlang_port/node_connection.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/broker/plugin_call.hpp"
#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/restore/restore.hpp"

#include <algorithm>
#include <future>

namespace hot_backup {
namespace {

using erlang::Term;
using State = Neighbour::State;
using namespace std::chrono_literals;

constexpr std::chrono::milliseconds neighbour_timeout = 5s;
// Node restores within this interval count as one restore of the cluster.
constexpr std::chrono::seconds one_restore = 24h;

// A running node, queried over Erlang distribution.
class RunningNode {
public:
    RunningNode(const std::string& node, const NeighbourQuestion& question)
        : connection_({.node = node,
                       .cookie = question.cookie,
                       .tls = question.tls,
                       .timeout = neighbour_timeout,
                       .interrupt = question.interrupt,
                       .lookup = question.lookup}) {}

    bool serves() { return ask("rabbit", "is_running", {}).is_atom("true"); }

    std::string served_identity() {
        const auto answer = ask(release_module, "serve", served_call("identity", {}));
        const auto* identity = answer.as<erlang::Binary>();
        return identity != nullptr && serves() ? identity->bytes : std::string();
    }

    // With itself. Not even that when it does not say.
    std::vector<std::string> members() {
        auto answer = ask("rabbit_nodes", "list_members", {});
        if (!is_list(answer)) {
            answer = ask("rabbit_mnesia", "cluster_nodes", {erlang::atom("all")});
        }
        std::vector<std::string> nodes;
        if (const auto* list = answer.as<erlang::List>()) {
            for (const auto& node : list->elements) {
                if (const auto* name = node.as<erlang::Atom>()) {
                    nodes.push_back(name->name);
                }
            }
        }
        return nodes;
    }

    struct Origin {
        std::string backup;
        Timestamp restored;
    };
    // What its data directory was restored from, if it was.
    std::optional<Origin> origin() {
        const auto directory = data_directory();
        if (!directory) {
            return std::nullopt;
        }
        for (const auto& path : data_file_paths(origin_file)) {
            if (auto found =
                    origin_in(ask("filename", "join", {*directory, erlang::binary(path)}))) {
                return found;
            }
        }
        return std::nullopt;
    }

private:
    std::optional<Origin> origin_in(const Term& path) {
        const auto content = ask("file", "read_file", {path});
        const auto time = ask(
            "file", "read_file_info",
            {path, erlang::list({erlang::tuple({erlang::atom("time"), erlang::atom("posix")})})});
        const auto* text = second_of_ok(content);
        const auto* information = second_of_ok(time);
        constexpr std::size_t modified = 5;  // of the record file_info
        const auto* seconds = information ? information->element(modified) : nullptr;
        if (text == nullptr || text->as<erlang::Binary>() == nullptr || seconds == nullptr) {
            return std::nullopt;
        }
        return Origin{text->as<erlang::Binary>()->bytes,
                      Timestamp(std::chrono::seconds(seconds->as_unsigned().value_or(0)))};
    }

    static bool is_list(const Term& term) { return term.as<erlang::List>() != nullptr; }

    static const Term* second_of_ok(const Term& term) {
        const auto* tag = term.element(0);
        return tag != nullptr && tag->is_atom("ok") ? term.element(1) : nullptr;
    }

    std::optional<Term> data_directory() {
        for (const auto& [application, key] :
             {std::pair{"rabbit", "data_dir"}, std::pair{"mnesia", "dir"}}) {
            const auto answer =
                ask("application", "get_env", {erlang::atom(application), erlang::atom(key)});
            if (const auto* directory = second_of_ok(answer)) {
                return *directory;
            }
        }
        return std::nullopt;
    }

    // {badrpc, Reason} where its release does not have the function.
    Term ask(const char* module, const char* function, std::vector<Term> arguments) {
        return connection_.rpc(module, function, std::move(arguments), neighbour_timeout);
    }

    erlang::NodeConnection connection_;
};

// Whether a neighbour's restore is recent, and these nodes have not taken part in it already.
bool is_ongoing_restore(Timestamp restored, const NeighbourQuestion& question) {
    return now() - restored < one_restore &&
           (!question.restored_before || restored - *question.restored_before > one_restore);
}

// Whether the neighbour runs from the same cluster backup, and is either still waiting for the
// nodes being restored or part of an ongoing restore.
bool is_of_the_same_restore(RunningNode& node, const NeighbourQuestion& question) {
    const auto origin = node.origin();
    if (question.cluster_backup.empty() || !origin || origin->backup != question.cluster_backup) {
        return false;
    }
    return !node.serves() || is_ongoing_restore(origin->restored, question);
}

State membership_of(const std::vector<std::string>& members, const NeighbourQuestion& question) {
    const auto is_restored = [&](const std::string& member) {
        return std::ranges::contains(question.restored, member);
    };
    return members.size() == 1 && std::ranges::none_of(members, is_restored) ? State::apart
                                                                             : State::member;
}

// Reports the node's state as unknown because of `error`. An interrupt is rethrown.
Neighbour unknown_because(const std::string& node, const Error& error) {
    if (error.code() == ErrorCode::interrupted) {
        throw error;
    }
    return {node, State::unknown, error.what()};
}

Neighbour ask_itself(const std::string& node, const NeighbourQuestion& question) {
    if (question.cookie.empty()) {
        return {node, State::unknown,
                "a node with that name is running, and " + question.no_cookie};
    }
    try {
        RunningNode running(node, question);
        const bool is_restored = is_of_the_same_restore(running, question);
        // While it waits for a majority, a query of its members may block.
        if (is_restored && !running.serves()) {
            return {node, State::restored, {}};
        }
        const auto members = running.members();
        return {.node = node,
                .state = is_restored ? State::restored : membership_of(members, question),
                .reason = {},
                .members = members,
                .served_identity = running.served_identity()};
    } catch (const Error& error) {
        return unknown_because(node, error);
    }
}

Neighbour ask(const std::string& node, const NeighbourQuestion& question) {
    const auto at = node.find('@');
    const auto host = at == std::string::npos ? std::string() : node.substr(at + 1);
    erlang::Addresses addresses;
    const auto is_listed = [&] {
        return erlang::is_registered(node.substr(0, at), host, addresses,
                                     erlang::Clock::now() + neighbour_timeout, question.interrupt);
    };
    try {
        addresses = erlang::epmd_addresses(host, question.lookup);
        if (is_listed()) {
            auto neighbour = ask_itself(node, question);
            if (neighbour.state != State::unknown) {
                return neighbour;
            }
            // The node may have ended meanwhile. A busy epmd also names one that has just ended.
            if (is_listed()) {
                const auto logged = question.logged_restores.find(node);
                const bool is_restored = logged != question.logged_restores.end() &&
                                         is_ongoing_restore(logged->second, question);
                return {node, is_restored ? State::restored : State::unknown, neighbour.reason,
                        true};
            }
        }
        return {node, State::down, {}};
    } catch (const Error& error) {
        return unknown_because(node, error);
    }
}

}  // namespace

std::string_view to_string(Neighbour::State state) {
    switch (state) {
        case State::down:
            return "down";
        case State::apart:
            return "apart";
        case State::restored:
            return "restored";
        case State::member:
            return "member";
        default:
            return "unknown";
    }
}

std::vector<Neighbour> ask_neighbours(const std::vector<std::string>& nodes,
                                      const NeighbourQuestion& question) {
    std::vector<std::future<Neighbour>> answers;
    for (const auto& node : nodes) {
        answers.push_back(std::async(std::launch::async, [&] { return ask(node, question); }));
    }
    std::vector<Neighbour> neighbours;
    for (auto& answer : answers) {
        neighbours.push_back(answer.get());
    }
    return neighbours;
}

std::vector<Neighbour> blocking_neighbours(std::vector<Neighbour> neighbours,
                                           const NeighbourRules& rules) {
    std::erase_if(neighbours, [&](const Neighbour& neighbour) {
        const bool may_be_member = neighbour.state == State::unknown &&
                                   (neighbour.is_running || rules.require_down) &&
                                   !std::ranges::contains(rules.assumed_down, neighbour.node);
        return rules.beside_cluster || !(neighbour.state == State::member || may_be_member);
    });
    return neighbours;
}

std::vector<std::string> nodes_in(std::string_view erlang_text) {
    constexpr std::string_view between = "{}[],'\" \t\r\n";
    std::vector<std::string> nodes;
    while (!erlang_text.empty()) {
        const auto end = std::min(erlang_text.find_first_of(between), erlang_text.size());
        const auto word = erlang_text.substr(0, end);
        if (word.contains('@') && !std::ranges::contains(nodes, word)) {
            nodes.emplace_back(word);
        }
        erlang_text.remove_prefix(std::min(end + 1, erlang_text.size()));
    }
    return nodes;
}

}  // namespace hot_backup
