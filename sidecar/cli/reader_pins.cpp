#include "sidecar/cli/reader_pins.hpp"

#include <utility>

namespace hot_backup {

void ReaderPins::add(const std::vector<Repository>& repositories,
                     const std::vector<std::string>& ids) {
    if (ids.empty()) {
        return;
    }
    for (const Repository& repository : repositories) {
        report_failure(pins_.emplace_back(repository, ids, command_));
    }
}

void ReaderPins::add_one(const std::vector<Repository>& repositories, const std::string& id) {
    const Repository& repository = repositories.front();
    add(repositories, {repository.cluster_of(id).value_or(id)});
    if (!repository.has_backup(id)) {
        throw repository.deleted_error(id, "opened");
    }
}

void ReaderPins::persist(std::string_view task) {
    if (std::exchange(persistent_, true)) {
        return;
    }
    for (BackupPin& pin : pins_) {
        const bool reported = pin.failure().has_value();
        pin.persist(task);
        if (!reported) {
            report_failure(pin);
        }
    }
}

void ReaderPins::complete() noexcept {
    for (BackupPin& pin : pins_) {
        pin.complete();
    }
}

void ReaderPins::report_failure(const BackupPin& pin) {
    if (!pin.failure()) {
        return;
    }
    output_.warning(*pin.failure());
    if (report_ == Report::message) {
        output_.message({{"message_type", "not_pinned"}, {"message", *pin.failure()}});
    }
}

}  // namespace hot_backup
