// The environment of a test that opens a store: what the machine has set for stores is taken away,
// and no service that hands out credentials may be asked but one on loopback that a test names. It
// stays so until the next object is made.
#pragma once

#include "tests/harness/cloud_variables.hpp"

#include <unistd.h>

#include <cstdlib>
#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

class Variables {
public:
    Variables(std::initializer_list<std::pair<const char*, std::string>> values = {}) {
        std::vector<std::string> names{"HTTPS_PROXY", "https_proxy", "HTTP_PROXY",
                                       "http_proxy",  "NO_PROXY",    "no_proxy"};
        for (char** entry = ::environ; *entry != nullptr; ++entry) {
            const std::string text = *entry;
            if (text.starts_with("AWS_") || text.starts_with("HOT_BACKUP_S3_")) {
                names.push_back(text.substr(0, text.find('=')));
            }
        }
        for (const std::string& name : names) {
            ::unsetenv(name.c_str());
        }
        harness::forget_cloud_variables();
        ::setenv("AWS_CONFIG_FILE", "/dev/null", 1);
        ::setenv("AWS_SHARED_CREDENTIALS_FILE", "/dev/null", 1);
        for (const auto& [name, value] : values) {
            ::setenv(name, value.c_str(), 1);
        }
    }
};
