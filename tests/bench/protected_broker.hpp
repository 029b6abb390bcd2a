// The broker of the README's figures: one node after the README's setup, so it has the undo log,
// and its backups include transient messages. Its schedule is paused, so that the only backups are
// those that a benchmark times.
#pragma once

#include "sidecar/rabbitmq/data_files.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/ordinary/nodes.hpp"

#include <string>

namespace bench {

// Has the undo log's spool, which the other tools need not copy. Relative to the data directory.
inline const std::string plugin_directory(hot_backup::data_files_directory);

class ProtectedBroker {
public:
    ProtectedBroker() {
        nodes_.protect(ordinary::Schedule::continuous);
        harness::set_hot_backup(node(), "schedule", "none");
    }

    harness::Broker& node() { return nodes_.at(0); }

private:
    ordinary::Nodes nodes_{1, ordinary::Copies::in_directory};
};

}  // namespace bench
