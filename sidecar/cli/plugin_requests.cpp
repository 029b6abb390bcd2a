#include "sidecar/cli/plugin_requests.hpp"

#include "sidecar/diagnostics/cached_check.hpp"
#include "sidecar/diagnostics/check_storage.hpp"
#include "sidecar/diagnostics/notification.hpp"

#include <iostream>

namespace hot_backup {
namespace {

// The parser's own errors would quote the input.
Json read_plugin_request() {
    std::string line;
    std::getline(std::cin, line);
    auto request = Json::parse(line, nullptr, false);
    if (!request.is_object()) {
        throw Error(ErrorCode::usage, "expected a JSON object on standard input");
    }
    return request;
}

}  // namespace

ExitCode protection_command(Output& output) {
    output.summary(check_from_cache(read_plugin_request()));
    return exit_done;
}

ExitCode probe_command(Output& output) {
    test_proposed_location(read_plugin_request().at("location"));
    output.summary(OrderedJson::object());
    return exit_done;
}

ExitCode notify_command(Output& output) {
    const auto request = read_plugin_request();
    send_notification(request.at("url"), request.at("event"));
    output.summary(OrderedJson::object());
    return exit_done;
}

}  // namespace hot_backup
