// Reader pins: pins the backups that a command reads in all its repositories, and warns where that
// is not possible.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/pin_set.hpp"

namespace hot_backup {

class ReaderPins : public PinSet {
public:
    // `warning_only`: no JSON line, for commands whose standard output is their data.
    enum class Report { message, warning_only };

    ReaderPins(std::string_view command, Output& output, Report report = Report::message)
        : PinSet(command, [&output, report](const std::string& reason) {
              print_failure(reason, output, report);
          }) {}

    static void print_failure(const std::string& reason, Output& output, Report report) {
        output.warning(reason);
        if (report == Report::message) {
            output.message({{"message_type", "not_pinned"}, {"message", reason}});
        }
    }
};

}  // namespace hot_backup
