// Reader pins: pins the backups that a command reads in all its repositories, and warns where that
// is not possible.
#pragma once

#include "sidecar/cli/output/output.hpp"
#include "sidecar/repository/pins.hpp"

#include <list>

namespace hot_backup {

class ReaderPins {
public:
    // `warning_only`: no JSON line, for commands whose standard output is their data.
    enum class Report { message, warning_only };

    ReaderPins(std::string_view command, Output& output, Report report = Report::message)
        : command_(command), output_(output), report_(report) {}

    void add(const std::vector<Repository>& repositories, const std::vector<std::string>& ids);
    // For a part, it pins the cluster backup. Error not_found: the backup has just been deleted.
    void add_one(const std::vector<Repository>& repositories, const std::string& id);
    // As in BackupPin. Only the first call of persist() has an effect.
    void persist(std::string_view task);
    void complete() noexcept;

private:
    void report_failure(const BackupPin& pin);

    std::string command_;
    Output& output_;
    Report report_;
    bool persistent_ = false;
    std::list<BackupPin> pins_;
};

}  // namespace hot_backup
