#include "sidecar/broker/store_environment.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>

namespace hot_backup {
namespace {

constexpr std::array<std::string_view, 7> of_words{
    "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL",         "AWS_REGION",        "AWS_DEFAULT_REGION",
    "AWS_PROFILE",         "HOT_BACKUP_S3_PATH_STYLE", "HOT_BACKUP_S3_LOCK"};
constexpr std::array<std::string_view, 3> of_files{"AWS_CA_BUNDLE", "AWS_CONFIG_FILE",
                                                   "AWS_SHARED_CREDENTIALS_FILE"};

}  // namespace

void complete_environment(const StoreVariables& variables) {
    for (const auto& [name, value] : variables) {
        const bool readable = std::ranges::find(of_files, name) != of_files.end() &&
                              ::access(value.c_str(), R_OK) == 0;
        if (readable || std::ranges::find(of_words, name) != of_words.end()) {
            ::setenv(name.c_str(), value.c_str(), 0);
        }
    }
}

}  // namespace hot_backup
