#include "tests/harness/cluster.hpp"

#include "tests/harness/wait.hpp"

#include <algorithm>
#include <array>
#include <random>
#include <sstream>

namespace harness {
namespace {

using namespace std::chrono_literals;

std::string common_cookie() {
    std::random_device random;
    return "CLUSTER" + std::to_string(random()) + std::to_string(random());
}

// They tell a partition from a node that is slow.
std::string lines_about_members(const Broker& node) {
    const auto is_about_members = [](const std::string& line) {
        constexpr std::array words{
            "partition",      "inconsistent_database",  "' down", "' up", "'global'",
            "not responding", "Server startup complete"};
        return std::ranges::any_of(words, [&](const char* word) { return line.contains(word); });
    };
    std::istringstream log(node.log());
    std::string lines;
    for (std::string line; std::getline(log, line);) {
        lines += is_about_members(line) ? line + '\n' : "";
    }
    return lines;
}

}  // namespace

void join(const Broker& node, const std::string& member) {
    node.eval("rabbit:stop(), ok.", 60s);
    node.eval("Member = list_to_atom(\"" + member +
                  "\"), ok = case erlang:function_exported(rabbit_db_cluster, join, 2) of "
                  "true -> rabbit_db_cluster:join(Member, disc); "
                  "false -> rabbit_mnesia:join_cluster(Member, disc) end, ok = rabbit:start().",
              60s);
}

std::size_t running_members(const Broker& node) {
    const auto running = node.eval(
        "length(case erlang:function_exported(rabbit_nodes, list_running, 0) of "
        "true -> rabbit_nodes:list_running(); "
        "false -> rabbit_mnesia:cluster_nodes(running) end).",
        2min);
    return running.as_unsigned().value();
}

Cluster::Cluster(std::size_t nodes, BrokerOptions options) : options_(std::move(options)) {
    options_.cookie = common_cookie();
    start(std::vector<NodeImage>(nodes));
    join_all();
}

Cluster::Cluster(std::size_t nodes, const Network& network, BrokerOptions options)
    : options_(std::move(options)) {
    options_.cookie = common_cookie();
    start(std::vector<NodeImage>(nodes), &network);
    join_all();
}

Cluster::Cluster(const std::vector<NodeImage>& images, BrokerOptions options)
    : options_(std::move(options)) {
    options_.cookie = common_cookie();
    options_.epmd = std::make_shared<const Epmd>();
    start(images);
    wait_until_whole();
}

void Cluster::start(const std::vector<NodeImage>& images, const Network* network) {
    auto options = options_;
    options.await = false;
    for (const auto& image : images) {
        options.data = image.base;
        options.node = image.node;
        options.host = network != nullptr ? &network->host(nodes_.size()) : nullptr;
        nodes_.push_back(std::make_unique<Broker>(options));
    }
    for (const auto& node : nodes_) {
        node->await();
    }
}

void Cluster::join_all() const {
    for (std::size_t number = 1; number < nodes_.size(); ++number) {
        join(*nodes_[number]);
    }
    wait_until_whole();
}

void Cluster::join(Broker& node) const {
    harness::join(node, nodes_.front()->node());
}

void Cluster::wait_until_whole() const {
    for (const auto& node : nodes_) {
        // With Mnesia, a member counts as running before its plugins have started.
        node->await();
        try {
            wait_for("all nodes of the cluster at " + node->node(),
                     [&] { return running_members(*node) == nodes_.size(); });
        } catch (const hot_backup::Error& error) {
            std::string message = error.what();
            for (const auto& member : nodes_) {
                message += '\n' + member->node() + ":\n" + lines_about_members(*member);
            }
            throw hot_backup::Error(error.code(), message);
        }
    }
}

void Cluster::kill9() {
    for (const auto& node : nodes_) {
        node->kill9();
    }
}

}  // namespace harness
