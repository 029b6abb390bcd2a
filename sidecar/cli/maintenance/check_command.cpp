#include "sidecar/cli/maintenance/check_report.hpp"
#include "sidecar/cli/maintenance_arguments.hpp"

namespace hot_backup {

ExitCode check_command(const CheckArguments& arguments, Output& output) {
    auto request = arguments.request;
    if (arguments.repository.given) {
        request.repository = arguments.repository.path;
    }
    request.node = arguments.node.name;
    request.credentials = arguments.node.credentials;
    CheckReport report(output);
    check_setup(request,
                [&](const char* name, const CheckResult& result) { report.add(name, result); });
    return report.finish();
}

}  // namespace hot_backup
