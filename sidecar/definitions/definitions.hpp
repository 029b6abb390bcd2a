// Portable definitions JSON from a snapshot, offline: what `rabbitmqctl export_definitions` would
// have written at the instant of the backup, in the form that `rabbitmqctl import_definitions`
// accepts.
//
// It differs from the broker's own export on purpose in this:
// - exclusive and non-durable queues and exchanges, and the bindings from or to them, are left out:
//   they end with their connection or their node;
// - property lists (limits, parameter values) are always objects, where the broker's encoders
//   differ among versions;
// - what the broker keeps for itself among parameters is left out: no broker takes it back;
// - vhosts say their default queue type in `metadata` only: 4.0 and 4.1.0 say it once more, and for
//   vhosts without one that of the node, which an import would give them for good. 4.1.1 took that
//   back.
#pragma once

#include "sidecar/definitions/removed_settings.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"

#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct DefinitionsHeader {
    std::string rabbitmq_version;        // of the node
    bool for_rabbitmq_4 = false;         // write_definitions() leaves out the removed settings
    bool internal_exchanges = false;     // RabbitMQ's own export omits them
    bool non_durable_exchanges = false;  // with their bindings, except those to omitted queues
};

struct DefinitionsReport {
    // Strings with bytes that are not UTF-8, which JSON cannot hold: each such byte became U+FFFD.
    std::uint64_t replaced_strings = 0;
    std::vector<RemovedSettings> removed_settings = {};
};

// Writes the document to `out`, a definition a line, in memory that grows only with the
// report. Records that cannot be interpreted are left out, and are in snapshot.skipped()
// afterwards. Throws Error (damaged) when the snapshot does not parse, and Error (failed) when
// `out` refuses bytes. What was written before an error is no document.
DefinitionsReport write_definitions(Snapshot& snapshot, const DefinitionsHeader& header,
                                    std::ostream& out);

// The same for those who look at the definitions rather than write them down: hands out each as its
// JSON object, with its category and the record that it was made from.
// Memory: a definition. What `consume` throws passes through.
using ConsumeDefinition =
    std::function<void(Category category, std::string_view definition, const erlang::Term& record)>;
void for_each_definition(Snapshot& snapshot, const DefinitionsHeader& header,
                         const ConsumeDefinition& consume);

// Adds those records of one item to `found` that the functions above would skip.
void find_uninterpretable(const Item& item, const DefinitionsHeader& header, SkippedRecords& found);

}  // namespace hot_backup
