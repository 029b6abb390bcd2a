#include "sidecar/cli/output/stray_bindings_output.hpp"

#include "sidecar/definitions/stray_bindings.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

namespace hot_backup {

std::vector<StrayBinding> read_stray_bindings(const Repository& repository,
                                              const std::string& part) {
    const auto release = repository.read_manifest(part).summary().rabbitmq_version;
    if (!stops_at_stray_bindings(release)) {
        return {};
    }
    StoredSnapshot stored(repository, part);
    Snapshot snapshot(stored, SnapshotIndex::scan(stored));
    return find_stray_bindings(snapshot, release);
}

void print_stray_bindings(const std::vector<StrayBinding>& strays, std::string_view label,
                          Output& output) {
    constexpr std::size_t most = 20;
    for (std::size_t n = 0; n < strays.size() && n < most; ++n) {
        output.line(std::string(label) + printable(strays[n].describe()) +
                    ": the exchange no longer exists");
    }
    if (strays.size() > most) {
        output.line(std::string(label) + "and " + std::to_string(strays.size() - most) +
                    " more such bindings");
    }
}

OrderedJson to_json(const std::vector<StrayBinding>& strays) {
    auto list = OrderedJson::array();
    for (const StrayBinding& stray : strays) {
        list.push_back({{"kind", "binding"},
                        {"vhost", stray.vhost},
                        {"source", stray.exchange},
                        {"destination_type", stray.destination_kind},
                        {"destination", stray.destination},
                        {"routing_key", stray.routing_key},
                        {"reason", "the exchange is gone"}});
    }
    return list;
}

}  // namespace hot_backup
