#include "sidecar/cli/output/damage_report.hpp"

#include "sidecar/cli/output/output.hpp"

namespace hot_backup {

std::string describe_damage(const FileDamage& damage) {
    return printable(damage.path) + " is corrupt" +
           (damage.offset ? " at offset " + std::to_string(*damage.offset) : "") + ": " +
           printable(damage.reason);
}

std::string describe_loss(const QueueLoss& loss) {
    std::vector<std::string> parts;
    if (loss.known > 0) {
        parts.push_back(plural(loss.known, "message", "messages") + " lost");
    }
    if (loss.possible) {
        parts.emplace_back(loss.known > 0 ? "more possibly lost" : "messages possibly lost");
    }
    if (loss.duplicates) {
        parts.emplace_back("consumed messages possibly restored");
    }
    return joined(parts, ", ");
}

std::vector<std::string> damage_warnings(const Findings& findings) {
    constexpr std::size_t most_places = 50;
    std::vector<std::string> lines;
    for (const auto& damage : findings.damage) {
        if (lines.size() == most_places) {
            lines.push_back(plural(findings.damage.size() - most_places, "more corrupt location is",
                                   "more corrupt locations are") +
                            " not listed");
            break;
        }
        lines.push_back(describe_damage(damage) +
                        (damage.repair.empty() ? "" : "; " + printable(damage.repair)));
    }
    for (const auto& queue : findings.queues) {
        if (const auto loss = describe_loss(queue.loss); !loss.empty()) {
            lines.push_back(printable(describe(queue.name)) + ": " + loss);
        }
    }
    if (findings.metadata_loss) {
        lines.emplace_back(
            "the metadata is corrupt: users, exchanges, bindings, policies and queue arguments "
            "may be missing or outdated");
    }
    return lines;
}

OrderedJson damage_json(const std::vector<FileDamage>& damage) {
    auto list = OrderedJson::array();
    for (const auto& [path, offset, reason, repair] : damage) {
        list.push_back({{"file", path},
                        {"offset", offset ? OrderedJson(*offset) : OrderedJson()},
                        {"reason", reason},
                        {"repair", repair}});
    }
    return list;
}

}  // namespace hot_backup
