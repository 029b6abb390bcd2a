#include "sidecar/broker/cookie_candidates.hpp"

#include "erlang_port/cookie.hpp"
#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/broker/configured_repository.hpp"
#include "sidecar/broker/distribution_settings.hpp"
#include "sidecar/broker/shell_variables.hpp"

#include <algorithm>

namespace hot_backup {

std::vector<std::string> cookie_candidates(const std::optional<std::string>& file) {
    if (file || environment_value("RABBITMQ_ERLANG_COOKIE")) {
        return {erlang::find_cookie(file)};
    }
    std::vector<std::string> cookies;
    const auto offer = [&](const std::string& cookie) {
        if (!cookie.empty() && !std::ranges::contains(cookies, cookie)) {
            cookies.push_back(cookie);
        }
    };
    const auto script = environment_script();
    auto variables = shell_variables(script);
    offer(variables["RABBITMQ_ERLANG_COOKIE"]);
    offer(distribution_settings(script).cookie);

    auto files = erlang::usual_cookie_files();
    // A node logs each wrong cookie, and root's own is rarely the right one.
    if (environment_value("HOME") == "/root") {
        std::ranges::reverse(files);
    }
    if (const auto& home = variables["HOME"]; !home.empty()) {
        files.emplace(files.begin() + 1, home + "/.erlang.cookie");
    }
    for (const auto& candidate : files) {
        try {
            offer(erlang::find_cookie(candidate));
        } catch (const Error&) {
            // It is reported below if no other one is readable.
        }
    }
    if (cookies.empty()) {
        offer(erlang::find_cookie(std::nullopt, files));
    }
    return cookies;
}

}  // namespace hot_backup
