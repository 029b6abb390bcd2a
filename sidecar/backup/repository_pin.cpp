#include "sidecar/backup/repository_pin.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/repository/privacy.hpp"
#include "sidecar/storage/store_address.hpp"

namespace hot_backup {
namespace {

Repository open_known(FileSystem& file_system, const BackupRequest& request,
                      const NodeDescription& node) {
    std::string why = "a different repository is at that location";
    try {
        auto repository = Repository::open(file_system, request.repository);
        if (repository.id() == node.repository_id) {
            repository.refuse_if_plain(keys_at_hand());
            return repository;
        }
    } catch (const Error& error) {
        if (error.code() != ErrorCode::not_found) {
            throw;
        }
        why = error.what();
    }
    throw Error(ErrorCode::not_found,
                "the repository of " + node.identity.node + " in " + request.repository +
                    " is missing: " + why,
                missing_repository_advice(request.repository) +
                    " If the repository is lost, initialize a new one "
                    "with --new-repository: `rabbitmqctl hot_backup --new-repository` or "
                    "`rabbitmq-hot-backup create --new-repository`.",
                ErrorCause::repository_lost);
}

// Whoever can write to the repository can roll back all of it, but not what the node remembers.
void throw_unless_it_has_pinned_master(const Repository& repository, const NodeDescription& node) {
    const auto& masters = repository.master_keys();
    if (!node.master_id.empty() && !(masters && has_master(*masters, node.master_id))) {
        throw Error(ErrorCode::failed,
                    "repository " + repository.directory().string() +
                        " lacks the master key with which " + node.identity.node +
                        " encrypted its last backup there",
                    "The repository was rolled back, so removed keys may work again. Restore the "
                    "current keys/. If the rollback was intentional, check `key list`, then create "
                    "one backup with --new-repository.",
                    ErrorCause::repository_lost);
    }
}

}  // namespace

Repository open_unpinned_repository(FileSystem& file_system, const BackupRequest& request) {
    const auto hint =
        erlang::is_run_by_plugin()
            ? node_encryption_hint("repository", request.repository)
            : "Run `rabbitmq-hot-backup key generate --key-file hot-backup.key`, keep that file, "
              "and add `--key-file hot-backup.key`. If you trust the storage, add --unencrypted "
              "instead.";
    return open_or_create_private(file_system, request.repository, keys_at_hand(), hint);
}

Repository open_pinned_repository(FileSystem& file_system, const BackupRequest& request,
                                  const NodeDescription& node) {
    auto repository = node.repository_id.empty() || request.new_repository
                          ? open_unpinned_repository(file_system, request)
                          : open_known(file_system, request, node);
    if (!request.new_repository) {
        throw_unless_it_has_pinned_master(repository, node);
    }
    return repository;
}

void pin_repository(Broker& broker, const Repository& repository, const NodeDescription& node,
                    std::vector<std::string>& warnings) {
    const auto& masters = repository.master_keys();
    const auto master_id = masters ? newest_master_id(*masters) : std::string();
    if (repository.id() == node.repository_id && master_id == node.master_id) {
        return;
    }
    try {
        broker.pin_repository(repository.directory().string(), repository.id(), master_id);
    } catch (const Error& error) {
        warnings.push_back(
            "the node cannot record this repository, so it will not detect an unmounted disk: " +
            std::string(error.what()));
    }
}

}  // namespace hot_backup
