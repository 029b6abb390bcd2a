#include "sidecar/cli/maintenance/verify_stored.hpp"

#include "sidecar/base/interrupt.hpp"
#include "sidecar/repository/maintenance/stored_check.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {

ExitCode verify_stored(const NoKey& reason, Output& output) {
    const Path& directory = reason.repository();
    const auto report = check_stored(storage_of(directory), directory,
                                     {[&](std::uint64_t done, std::uint64_t total) {
                                          output.progress("verify stored bytes", done, total);
                                      },
                                      throw_if_interrupted});
    for (const auto& finding : report.findings) {
        output.line("  CORRUPT " + printable(finding.name) + ": " + printable(finding.reason));
        output.message({{"message_type", "damage"},
                        {"what", "stored"},
                        {"name", finding.name},
                        {"reason", finding.reason}});
    }
    output.line("stored bytes of " + plural(report.files, "file", "files") + ", " +
                format_bytes(report.bytes) +
                ", compared: " + (report.findings.empty() ? "all intact" : "corruption found"));
    output.warning(
        "checked the encrypted files, not their contents: " + std::string(reason.what()) +
        ". Only a key reveals missing files or deliberate changes" +
        (report.hole_bytes == 0 ? ""
                                : ", and whether " + format_bytes(report.hole_bytes) +
                                      " of zeros are freed space or lost data"));
    output.summary({{"whole", report.findings.empty()},
                    {"looked_inside", false},
                    {"files", report.files},
                    {"bytes", report.bytes},
                    {"hole_bytes", report.hole_bytes},
                    {"findings", report.findings.size()}});
    if (!report.findings.empty()) {
        throw Error(ErrorCode::damaged,
                    plural(report.findings.size(), "file", "files") + " of repository " +
                        directory.string() + " corrupt",
                    "Verify with a key to see which backups need them. Create a new backup now, "
                    "then check the storage.");
    }
    throw Error(ErrorCode::failed,
                "the backups in " + directory.string() + " are not verified without their key",
                "Give the key with --key-file, or the password with --password-file.");
}

}  // namespace hot_backup
