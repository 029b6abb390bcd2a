#include "sidecar/cli/maintenance/peer_verification.hpp"

#include <algorithm>
#include <utility>

namespace hot_backup {
namespace {

bool is_peer_line(const Json& line, const char* type, const std::string& id) {
    return line.value("message_type", "") == type && line.value("backup", "") == id;
}

// A finding without a node concerns the peer's cluster manifest, without which it reads no part.
std::vector<Finding> peer_findings(const Json& lines, const std::string& id,
                                   const std::string& node) {
    std::vector<Finding> findings;
    for (const auto& line : lines) {
        if (is_peer_line(line, "damage", id) && line.value("node", node) == node) {
            findings.push_back(finding_from_json(line));
        }
    }
    return findings;
}

}  // namespace

const PeerResult& PeerVerification::result_of(const PeerParts& parts, const std::string& id) {
    const auto& first = parts.front();
    if (!all_backups_ || !results_.contains(first.repository)) {
        results_[first.repository] =
            peers_.run(parts, {{"verify", all_backups_ ? "--all" : id}, std::chrono::hours(24)},
                       "verify on " + printable(first.node));
    }
    return results_.at(first.repository);
}

ReportsByNode PeerVerification::verify(const std::string& id) {
    ReportsByNode reports;
    for (const auto& parts : peers_.of(id)) {
        const auto& result = result_of(parts, id);
        const auto summary =
            std::find_if(result.lines.begin(), result.lines.end(),
                         [&](const Json& line) { return is_peer_line(line, "summary", id); });
        if (summary == result.lines.end()) {
            peers_.fail(id, parts,
                        result.error.value_or(Error(
                            ErrorCode::not_found, "the node lacks the backup, or the key for it")));
            continue;
        }
        // An error that no finding explains, such as a corrupt key file.
        if (result.error &&
            std::all_of(result.lines.begin(), result.lines.end(),
                        [](const Json& line) { return line.value("whole", true); })) {
            peers_.fail(id, parts, *result.error);
        }
        auto bytes = summary->value("bytes", std::uint64_t{0});  // of all its parts
        for (const auto& part : parts) {
            auto& report = reports[part.node];
            report.files = part.files;
            report.bytes = std::exchange(bytes, 0U);
            report.findings = peer_findings(result.lines, id, part.node);
        }
    }
    return reports;
}

}  // namespace hot_backup
