#include "sidecar/cli/restore/remaining_steps.hpp"

#include "erlang_port/tcp.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/node_access.hpp"
#include "sidecar/broker/setting_table.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/rabbitmq/node_name.hpp"

namespace hot_backup {
namespace {

bool is_known_host(const std::string& host) try {
    return !erlang::resolve_host(host, host_lookup()).empty();
} catch (const Error&) {
    return false;
}

}  // namespace

std::vector<std::string> missing_key_warnings(const RestoredNode& node) {
    if (!node.configuration) {
        return {};
    }
    std::error_code error;
    std::set<Path> parts(std::filesystem::directory_iterator(*node.configuration / "conf.d", error),
                         {});
    auto settings = read_optional_file(*node.configuration / "rabbitmq.conf").value_or("");
    for (const auto& part : parts) {
        settings += '\n' + read_optional_file(part).value_or("");
    }
    const auto terms = read_optional_file(*node.configuration / "advanced.config").value_or("");
    std::vector<setting_table::Setting> candidates{setting_table::encryption_key_file,
                                                   setting_table::copy_encryption_key_file};
    candidates.append_range(setting_table::store_settings);
    std::vector<std::string> warnings;
    for (const auto& setting : candidates) {
        const std::string name = setting.in_settings;
        auto path = value_in_terms(terms, setting.in_terms);
        path = path.empty() ? value_in_settings(settings, name) : path;
        if (name.ends_with("_file") && path.starts_with('/') &&
            !std::filesystem::exists(path, error) && !error) {
            warnings.push_back(
                "the node's backups or copies will fail without " + path + " (" + name +
                "), which no backup contains. Put it there: install -D -o rabbitmq -m 600 FILE " +
                shell_word(path));
        }
    }
    return warnings;
}

void print_peer_steps(const std::vector<Neighbour>& peers, OrderedJson& summary, Output& output) {
    std::set<std::string> hosts;
    for (const auto& peer : peers) {
        if (const std::string host(host_of(peer.node));
            peer.state == Neighbour::State::unknown && !is_known_host(host)) {
            hosts.insert(host);
        }
    }
    summary["unresolved_hosts"] = hosts;
    if (hosts.empty()) {
        return;
    }
    output.line("");
    output.line(
        "BEFORE you start it, give all machines the same Erlang cookie "
        "(/var/lib/rabbitmq/.erlang.cookie), and make the other members' host names resolve to "
        "their new machines, in DNS or with:");
    output.line("");
    for (const auto& host : hosts) {
        output.line("  echo " + printable(shell_word("ADDRESS " + host)) + " >> /etc/hosts");
    }
}

}  // namespace hot_backup
