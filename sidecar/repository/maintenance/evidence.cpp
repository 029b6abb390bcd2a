#include "sidecar/repository/maintenance/evidence.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/annotation_file.hpp"
#include "sidecar/repository/format/checksummed_text.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::string_view evidence_format = "rabbitmq-hot-backup evidence";

std::string evidence_name(EvidenceKind kind, const BackupOrigin& origin) {
    constexpr std::array prefixes{"last_drill_", "last_copy_", "last_move_"};
    return prefixes.at(static_cast<std::size_t>(kind)) +
           checksum(origin.identity + ' ' + origin.timeline + ' ' +
                    (origin.of_cluster ? "" : origin.name))
               .hex();
}

std::string destination_name(const std::string& destination) {
    return "last_copy_" + checksum(destination).hex();
}

Evidence read_evidence_file(const Repository& repository, const std::string& name) try {
    const auto path = repository.annotations() / name;
    if (!repository.file_system().status(path)) {
        return {};
    }
    ChecksummedTextReader text(repository.file_system(), path);
    const auto fields = parse_object(read_format_line(text, evidence_format, 1));
    return {fields.text("backup"), fields.time("time"), fields.boolean("passed"),
            fields.text("destination")};
} catch (const std::runtime_error&) {
    throw_if_interrupted();
    return {};
}

void write_evidence_file(const Repository& repository, const std::string& name,
                         const Evidence& evidence) {
    const OrderedJson line{{"format", evidence_format}, {"version", 1},
                           {"backup", evidence.backup}, {"time", to_text(evidence.time)},
                           {"passed", evidence.passed}, {"destination", evidence.destination}};
    write_mark_file(repository, name, seal(to_line(line) + '\n'));
}

}  // namespace

Evidence read_evidence(const Repository& repository, EvidenceKind kind,
                       const BackupOrigin& origin) {
    return read_evidence_file(repository, evidence_name(kind, origin));
}

void record_evidence(const Repository& repository, EvidenceKind kind,
                     const Evidence& evidence) try {
    const auto origin = origin_in_manifest(repository, evidence.backup);
    if (!origin.identity.empty() &&
        read_evidence(repository, kind, origin).backup <= evidence.backup) {
        write_evidence_file(repository, evidence_name(kind, origin), evidence);
    }
} catch (const Error&) {
    throw_if_interrupted();
}

std::optional<Evidence> find_move(const Repository& repository,
                                  const std::vector<BackupOrigin>& origins,
                                  const BackupOrigin& origin) {
    const auto move = read_evidence(repository, EvidenceKind::move, origin);
    const bool has_returned = std::ranges::any_of(origins, [&](const BackupOrigin& other) {
        return other.lineage == origin.lineage && other.instant > move.time;
    });
    return move.backup.empty() || has_returned ? std::nullopt : std::optional(move);
}

// The evidence of a timeline counts too, because version 2.0.0 recorded nothing else.
bool was_copied_to(const Repository& repository, const Path& destination) {
    if (!repository.file_system().status(repository.annotations())) {
        return false;
    }
    return std::ranges::any_of(
        repository.file_system().list(repository.annotations()), [&](const std::string& name) {
            return name.starts_with("last_copy_") &&
                   read_evidence_file(repository, name).destination == destination;
        });
}

void record_destination(const Repository& repository, const Evidence& first_copy) try {
    const auto name = destination_name(first_copy.destination);
    if (!repository.file_system().status(repository.annotations() / name)) {
        write_evidence_file(repository, name, first_copy);
    }
} catch (const Error&) {
    throw_if_interrupted();
}

}  // namespace hot_backup
