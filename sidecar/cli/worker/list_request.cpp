// The request `list`: refreshes the worker's catalogue, and answers a query about it.
#include "sidecar/base/interrupt.hpp"
#include "sidecar/cli/run_command.hpp"
#include "sidecar/cli/worker/catalogue_queries.hpp"
#include "sidecar/cli/worker/requests.hpp"
#include "sidecar/repository/open.hpp"

#include <map>

namespace hot_backup {
namespace {

BackupCatalogue::Lister lister_for(const Json& request, Output& output) {
    return [&](const std::string& stamp, const auto& sink) {
        // The first line shows the plugin that the storage responds.
        std::uint64_t count = 0;
        Output lines([&](std::string_view line) {
            output.progress("listing", ++count, 0);
            sink(line);
        });
        run_command_line({"list", "--json", "--repository", request.at("location"), "--changes",
                          "--unless", stamp, "--node-state", request.at("state")},
                         lines);
        throw_if_interrupted();
    };
}

}  // namespace

// A failure is a part of the answer, because the worker would lose the catalogue with its exit.
OrderedJson answer_list(const Json& request, Output& output) {
    // By location. The plugin has a worker for each.
    static std::map<std::string, BackupCatalogue> catalogues;
    const std::string location = request.at("location");
    if (request.at("refresh") == "all") {
        catalogues.erase(location);
    }
    const auto list = lister_for(request, output);
    const bool is_listed = catalogues.contains(location);
    const bool has_query = request.at("query").is_object();
    const bool has_summary =
        request.at("refresh") == "changes" && request.at("stamp") != BackupCatalogue::no_stamp;
    if (!is_listed && !has_query && has_summary) {
        if (const auto space = BackupCatalogue::space_if_unchanged(list, request.at("stamp"))) {
            return {{"unchanged", *space}};
        }
    }
    auto& catalogue = catalogues[location];
    if (!is_listed || request.at("refresh") != "none") {
        catalogue.refresh(list);
    }
    if (catalogue.has_error()) {
        close_object_storage(StoreConnections::close);
    }
    output.progress("answering", 0, 0);
    Json answer{{"list", catalogue.summary()}};
    try {
        if (has_query) {
            answer["answer"] = answer_query(catalogue, request.at("query"));
        }
    } catch (const Error& error) {
        answer["refusal"] = Json::parse(error_line(error));
    }
    return answer;
}

}  // namespace hot_backup
