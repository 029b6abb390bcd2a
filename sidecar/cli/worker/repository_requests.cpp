// The requests with which a command reaches a node's repositories: broker/broker_repositories.hpp.
#include "sidecar/cli/maintenance/ring_change.hpp"
#include "sidecar/cli/worker/requests.hpp"
#include "sidecar/repository/open.hpp"

namespace hot_backup {

// Where the node has had a repository, an empty directory is a disk that is not mounted.
OrderedJson answer_inspect(const Json& request, Output&) {
    const Path location = request.at("location").get<std::string>();
    if (!request.at("is_known") && !storage_of(location).status(location / "repository.json")) {
        return OrderedJson::object();
    }
    return Json(facts_of(open_repository(location), request.at("backups")));
}

OrderedJson answer_change_ring(const Json& request, Output& output) {
    const auto repository = open_repository(request.at("location").get<std::string>());
    const auto change = ring_change_from_json(Json::parse(request.at("change").get<std::string>()));
    return Json(change_ring(repository, change, output));
}

}  // namespace hot_backup
