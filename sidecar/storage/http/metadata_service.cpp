#include "sidecar/storage/http/metadata_service.hpp"

#include "sidecar/base/environment.hpp"

#include <algorithm>
#include <fstream>

namespace hot_backup {

std::string machine_vendor() {
    std::string vendor;
    std::getline(std::ifstream("/sys/class/dmi/id/sys_vendor"), vendor);
    return vendor;
}

std::chrono::seconds metadata_startup_time(bool is_configured, bool is_in_its_cloud) {
    if (is_in_its_cloud) {
        return std::chrono::seconds(30);
    }
    return is_configured || environment_value("KUBERNETES_SERVICE_HOST") ? brief_outage
                                                                         : std::chrono::seconds(0);
}

HttpAnswer ask_metadata_service(const HttpOptions& options, HttpRequest request,
                                std::chrono::seconds startup_time, const std::string& hint) {
    static constexpr int most_attempts = 2;
    if (environment_value("HOT_BACKUP_NO_METADATA_SERVICE") == "true") {
        throw Error(ErrorCode::failed, "no credentials were found", hint);
    }
    HttpOptions brief = options;
    brief.silence = std::min<std::chrono::milliseconds>(options.silence, std::chrono::seconds(5));
    request.is_direct = true;
    for (int attempt = 1;; ++attempt) {
        try {
            return HttpClient(brief).exchange(request);
        } catch (const HttpFailure& failure) {
            if (attempt == most_attempts) {
                throw HttpFailure(
                    std::string("no credentials were found, and no metadata service responds (") +
                        failure.what() + ')',
                    startup_time, hint);
            }
        }
    }
}

}  // namespace hot_backup
