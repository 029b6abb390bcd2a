#include "sidecar/lost_nodes/cluster_rpc.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/interrupt.hpp"

#include <thread>

namespace hot_backup::cluster_recovery {
namespace {

constexpr std::chrono::milliseconds rpc_retry_interval{100};

template <class Pointer>
auto expected_part(const Pointer& part, const Term& whole) {
    if (!part) {
        throw Error(ErrorCode::failed,
                    "unexpected reply from RabbitMQ: " + erlang::to_string(whole));
    }
    return *part;
}

}  // namespace

Term ClusterRpc::attempt(const std::string& node, const char* module, const char* function,
                         Terms arguments, std::chrono::milliseconds limit) {
    return connection_.rpc("rpc", "call",
                           {atom(node), atom(module), atom(function),
                            erlang::list(std::move(arguments)), Term(limit.count())},
                           limit + rpc_time_limit);
}

Term ClusterRpc::call(const std::string& node, const char* module, const char* function,
                      Terms arguments) {
    auto reply = attempt(node, module, function, std::move(arguments));
    const auto* tag = reply.element(0);
    if (tag != nullptr &&
        (tag->is_atom("badrpc") || tag->is_atom("error") || tag->is_atom("timeout"))) {
        throw Error(ErrorCode::failed,
                    std::string(module) + ":" + function + " failed on " + node + ": " +
                        erlang::to_string(reply),
                    "See that node's log, then run the command again.");
    }
    return reply;
}

bool ClusterRpc::exports(const char* module, const char* function, std::uint64_t arity) {
    attempt(entry(), "code", "ensure_loaded", {atom(module)});
    return local("erlang", "function_exported",
                 {atom(module), atom(function), erlang::integer(arity)})
        .is_atom("true");
}

bool ClusterRpc::is_registered(const std::string& node, const std::string& process) {
    return !call(node, "erlang", "whereis", {atom(process)}).is_atom("undefined");
}

void retry_for(std::chrono::milliseconds limit, const std::function<void()>& action) {
    const auto deadline = erlang::Clock::now() + limit;
    while (true) {
        try {
            action();
            return;
        } catch (const Error& error) {
            if (error.code() != ErrorCode::failed || erlang::Clock::now() >= deadline) {
                throw;
            }
        }
        throw_if_interrupted();
        std::this_thread::sleep_for(rpc_retry_interval);
    }
}

Term element_at(const Term& term, std::size_t position) {
    return expected_part(term.element(position), term);
}

Term value_at(const Term& term, std::string_view key) {
    const auto* fields = term.as<erlang::Map>();
    return expected_part(fields != nullptr ? fields->find(key) : nullptr, term);
}

Terms elements_of(const Term& term) {
    return expected_part(term.as<erlang::List>(), term).elements;
}

std::vector<std::pair<Term, Term>> pairs_of(const Term& term) {
    return expected_part(term.as<erlang::Map>(), term).pairs;
}

std::uint64_t number_of(const Term& term) {
    return expected_part(term.as_unsigned(), term);
}

std::string text_of(const Term& term) {
    const auto* text = term.as<erlang::Binary>();
    return text != nullptr ? text->bytes : expected_part(term.as<erlang::Atom>(), term).name;
}

Nodes nodes_of(const Term& term) {
    Nodes nodes;
    if (term.as<erlang::Map>() != nullptr) {
        for (const auto& entry : pairs_of(term)) {
            nodes.insert(text_of(entry.first));
        }
        return nodes;
    }
    for (const auto& member : elements_of(term)) {
        nodes.insert(text_of(member.element(1) != nullptr ? element_at(member, 1) : member));
    }
    return nodes;
}

}  // namespace hot_backup::cluster_recovery
