// Pin set: pins the backups that a command reads, in all of its repositories.
#pragma once

#include "sidecar/repository/pins.hpp"

#include <functional>
#include <list>

namespace hot_backup {

class PinSet {
public:
    // `on_failure` receives a warning for each pin that cannot be written.
    PinSet(std::string_view command, std::function<void(const std::string&)> on_failure)
        : command_(command), on_failure_(std::move(on_failure)) {}

    void add(const std::vector<Repository>& repositories, const std::vector<std::string>& ids);
    // For a part, it pins the cluster backup. Error not_found: the backup has just been deleted.
    void add_one(const std::vector<Repository>& repositories, const std::string& id);
    // As in BackupPin. Only the first call of persist() has an effect.
    void persist(std::string_view task);
    void complete() noexcept;

private:
    void report_failure(const BackupPin& pin);

    std::string command_;
    std::function<void(const std::string&)> on_failure_;
    bool persistent_ = false;
    std::list<BackupPin> pins_;
};

}  // namespace hot_backup
