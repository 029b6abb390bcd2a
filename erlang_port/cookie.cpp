#include "erlang_port/cookie.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

namespace erlang {
namespace {

std::string cookie_in(const std::string& text) {
    return std::string(hot_backup::trimmed(text, " \t\r\n"));
}

// The cookie of a file, or nothing and the reason in `problem`.
std::optional<std::string> read_cookie(const std::filesystem::path& file, std::string& problem) {
    std::error_code unreadable;
    const auto status = std::filesystem::status(file, unreadable);
    if (unreadable || !std::filesystem::is_regular_file(status)) {
        problem = unreadable ? unreadable.message() : "not a file";
        return std::nullopt;
    }
    errno = 0;
    std::ifstream stream(file, std::ios::binary);
    if (!stream) {
        problem = std::strerror(errno);
        return std::nullopt;
    }
    auto cookie = cookie_in({std::istreambuf_iterator<char>(stream), {}});
    if (cookie.empty()) {
        problem = "it is empty";
        return std::nullopt;
    }
    return cookie;
}

[[noreturn]] void not_found(const std::string& tried) {
    throw hot_backup::Error(
        hot_backup::ErrorCode::unreachable, "cannot read an Erlang cookie: " + tried,
        "Run as the broker's user or as root, or specify the broker's cookie file.",
        hot_backup::ErrorCause::cookie);
}

}  // namespace

std::vector<std::filesystem::path> usual_cookie_files() {
    std::vector<std::filesystem::path> files;
    if (const auto home = hot_backup::environment_value("HOME")) {
        files.emplace_back(std::filesystem::path(*home) / ".erlang.cookie");
    }
    files.emplace_back("/var/lib/rabbitmq/.erlang.cookie");
    return files;
}

std::string find_cookie(const std::optional<std::filesystem::path>& file,
                        const std::vector<std::filesystem::path>& usual_files) {
    std::string tried;
    const auto try_file = [&tried](const std::filesystem::path& candidate) {
        std::string problem;
        auto cookie = read_cookie(candidate, problem);
        if (!cookie) {
            tried += (tried.empty() ? "" : ", ") + candidate.string() + " (" + problem + ")";
        }
        return cookie;
    };
    if (file) {
        if (auto cookie = try_file(*file)) {
            return *cookie;
        }
        not_found(tried);
    }
    if (const auto variable = hot_backup::environment_value("RABBITMQ_ERLANG_COOKIE")) {
        if (auto cookie = cookie_in(*variable); !cookie.empty()) {
            return cookie;
        }
    }
    for (const auto& candidate : usual_files) {
        if (auto cookie = try_file(candidate)) {
            return *cookie;
        }
    }
    not_found(tried);
}

}  // namespace erlang
