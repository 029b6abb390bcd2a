#include "sidecar/contents/removals/removal.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/moment.hpp"

#include <array>

namespace hot_backup {

std::string RemovalEvent::id() const {
    return checksum(name_of(object) + '\n' + name.vhost + '\n' + name.name + '\n' + to_text(from) +
                    std::to_string(position) + name_of(kind))
        .hex()
        .substr(0, 8);
}

QueueTraffic BackupInterval::traffic() const {
    if (!earlier) {
        return {};
    }
    return traffic_between({earlier->flow(), from()}, {later->flow(), to()}, queue);
}

std::string name_of(RemovalEvent::Kind kind) {
    return std::array{"purge", "deletion", "drop"}.at(static_cast<std::size_t>(kind));
}

std::string name_of(RemovalEvent::Object object) {
    return std::array{"queue", "exchange", "vhost"}.at(static_cast<std::size_t>(object));
}

std::string describe(const RemovalEvent& removal) {
    const auto& [vhost, name] = removal.name;
    return "the " + name_of(removal.kind) +
           (removal.kind == RemovalEvent::Kind::drop ? " in " : " of ") +
           (removal.object == RemovalEvent::Object::vhost
                ? ""
                : name_of(removal.object) + ' ' + name + " in ") +
           "vhost " + vhost +
           (removal.is_recorded() ? " at " : " between " + moment_text(removal.from) + " and ") +
           moment_text(removal.to);
}

std::shared_ptr<LoggedBackup> open_if_readable(BackupChain& chain, std::size_t index) try {
    auto backup = chain.open(index);
    backup->files().definitions();
    return backup;
} catch (const Error& error) {
    if (!is_about_backup(error)) {
        throw;
    }
    return nullptr;
}

}  // namespace hot_backup
