#include "sidecar/repository/maintenance/evidence.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/base/json_fields.hpp"
#include "sidecar/repository/annotation_file.hpp"
#include "sidecar/repository/format/checksummed_text.hpp"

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

}  // namespace

Evidence read_evidence(const Repository& repository, EvidenceKind kind,
                       const BackupOrigin& origin) try {
    const auto path = repository.annotations() / evidence_name(kind, origin);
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

void record_evidence(const Repository& repository, EvidenceKind kind,
                     const Evidence& evidence) try {
    const auto origin = origin_in_manifest(repository, evidence.backup);
    if (!origin.identity.empty() &&
        read_evidence(repository, kind, origin).backup <= evidence.backup) {
        const OrderedJson line{{"format", evidence_format}, {"version", 1},
                               {"backup", evidence.backup}, {"time", to_text(evidence.time)},
                               {"passed", evidence.passed}, {"destination", evidence.destination}};
        write_mark_file(repository, evidence_name(kind, origin), seal(to_line(line) + '\n'));
    }
} catch (const Error&) {
    throw_if_interrupted();
}

}  // namespace hot_backup
