// One of the twins: a broker of one or two nodes, with the plugin or without it. Each has its own
// epmd, so the nodes of both have the same names.
#pragma once

#include "tests/harness/broker.hpp"
#include "tests/twin/script.hpp"

#include <deque>

namespace twin {

// vm_memory_high_watermark of all nodes.
inline constexpr std::int64_t watermark = 600'000'000;

class Site {
public:
    // Starts the first node. With the plugin, it runs the README's section "Protect a broker".
    explicit Site(bool has_plugin);

    // It joins by peer discovery.
    void start_second_node();
    // Runs the schedule's next round now. Does nothing without the plugin.
    void back_up() const;

    const std::deque<harness::Broker>& nodes() const { return nodes_; }
    const harness::Broker& at(Node node) const { return nodes_.at(static_cast<std::size_t>(node)); }

private:
    void start(const std::string& name, const std::string& configuration);

    bool has_plugin_;
    harness::TempDir offsite_;
    std::shared_ptr<const harness::Epmd> epmd_;
    std::deque<harness::Broker> nodes_;
};

// Runs a command line as on the node's machine. Throws Error with its output if it fails.
void type_command(const harness::Broker& node, const std::string& line);

}  // namespace twin
