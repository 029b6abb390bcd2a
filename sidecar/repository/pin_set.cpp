#include "sidecar/repository/pin_set.hpp"

#include <utility>

namespace hot_backup {

void PinSet::add(const std::vector<Repository>& repositories, const std::vector<std::string>& ids) {
    if (ids.empty()) {
        return;
    }
    for (const Repository& repository : repositories) {
        if (!repository.id().empty()) {  // a view may have no repository behind it
            report_failure(pins_.emplace_back(repository, ids, command_));
        }
    }
}

void PinSet::add_one(const std::vector<Repository>& repositories, const std::string& id) {
    const Repository& repository = repositories.front();
    add(repositories, {repository.cluster_of(id).value_or(id)});
    if (!repository.has_backup(id)) {
        throw repository.deleted_error(id, "opened");
    }
}

void PinSet::persist(std::string_view task) {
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

void PinSet::complete() noexcept {
    for (BackupPin& pin : pins_) {
        pin.complete();
    }
}

void PinSet::report_failure(const BackupPin& pin) {
    if (pin.failure()) {
        on_failure_(*pin.failure());
    }
}

}  // namespace hot_backup
