#include "sidecar/cli/output/skipped_records_output.hpp"

#include "sidecar/base/text.hpp"

namespace hot_backup {

void print_skipped(const SkippedRecords& records, const std::string& backup,
                   const std::string& consequence, Output& output) {
    for (const auto& record : records) {
        output.warning(printable(describe(record)) + ". " + consequence);
        output.message({{"message_type", "skipped"},
                        {"backup", backup},
                        {"kind", singular_of(record.category)},
                        {"vhost", replace_invalid_utf8(record.vhost)},
                        {"name", replace_invalid_utf8(record.name)},
                        {"reason", replace_invalid_utf8(record.reason)}});
    }
}

}  // namespace hot_backup
