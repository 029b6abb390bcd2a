#include "sidecar/cli/maintenance/newest_backup.hpp"

#include "sidecar/cli/output/annotations_output.hpp"

namespace hot_backup {

NewestBackup find_newest_backup(const Repository& repository, const std::string& node) {
    NewestBackup newest;
    const auto ids = repository.list();
    for (auto id = ids.rbegin(); id != ids.rend() && !newest.good; ++id) {
        try {
            auto origin = repository.has_cluster(*id)
                              ? origin_of(*id, repository.read_cluster(*id))
                              : origin_of(*id, repository.read_manifest(*id).summary());
            if (!node.empty() && !origin.is_of(node)) {
                continue;
            }
            const auto known = read_annotations(repository, *id);
            if ((known.verified && known.verified->findings > 0) ||
                (known.booted && known.booted->findings > 0)) {
                newest.bad.push_back(*id);
            } else {
                newest.good = std::move(origin);
                newest.verified = known.verified || known.booted;
            }
        } catch (const Error& error) {
            if (is_damage(error)) {
                newest.bad.push_back(*id);
            } else if (error.code() != ErrorCode::not_found) {  // deleted since it was listed
                throw;
            }
        }
    }
    return newest;
}

std::string describe_newest(const NewestBackup& newest) {
    const auto& backup = newest.good.value();
    return backup.id + " of " + backup.name + ", " +
           format_age(std::chrono::floor<std::chrono::seconds>(now() - backup.instant)) + " old, " +
           (newest.verified ? "verified" : "not verified");
}

}  // namespace hot_backup
