// Output of `restore --target-dir`: reports where a restored node's files are, what else they need,
// and the commands that start the node.
#pragma once

#include "sidecar/backup/named_files.hpp"
#include "sidecar/cli/output/output.hpp"
#include "sidecar/restore/recovery_forecast.hpp"
#include "sidecar/restore/restore.hpp"
#include "sidecar/restore/start_steps.hpp"
#include "sidecar/transfer/restore/pending_preparation.hpp"

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

struct Restored {
    RestoredNode node;
    std::string backup;
    double seconds = 0;
    StartSteps start;
    std::vector<NamedFile> absent;  // files that its configuration names and no backup has
    std::optional<RecoveryForecast> recovery;
    bool renamed = false;
    std::optional<Coverage> coverage = {};
    PreparedStart first_start = {};
    std::vector<std::string> omitted_secrets = {};
};

void print(const Restored& restored, Output& output);
OrderedJson to_json(const Restored& restored);

// The cluster's nodes that may be lost: they are neither restored with these nor running as
// members.
struct OtherNodes {
    std::vector<std::string> names;
    bool khepri = false;  // where the cluster's metadata is
};
// `first`: the one to be started without them.
void print_start_alone(const Restored& first, const OtherNodes& others, Output& output);
OrderedJson start_alone_json(const Restored& first, const OtherNodes& others);

}  // namespace hot_backup
