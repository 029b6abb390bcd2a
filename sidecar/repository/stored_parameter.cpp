#include "sidecar/repository/stored_parameter.hpp"

#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

namespace hot_backup {

std::optional<erlang::Term> read_global_parameter(const Repository& repository,
                                                  const std::string& manifest_id,
                                                  std::string_view name) {
    StoredSnapshot stored(repository, manifest_id);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    std::optional<erlang::Term> found;
    snapshot.for_each(Category::global_parameters, [&](const erlang::Term& record) {
        if (const auto parameter = global_parameter_of(record); parameter.name == name) {
            found = *parameter.value;
        }
    });
    return found;
}

}  // namespace hot_backup
