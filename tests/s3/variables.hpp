// The environment of a test that opens a store: what the machine has set for stores is taken away,
// and no service that hands out credentials may be asked but one on loopback that a test names. It
// stays so until the next object is made.
#pragma once

#include "tests/harness/cloud_variables.hpp"

#include <cstdlib>
#include <initializer_list>
#include <string>
#include <utility>

class Variables {
public:
    Variables(std::initializer_list<std::pair<const char*, std::string>> values = {}) {
        for (const char* name : {"AWS_ENDPOINT_URL_S3",
                                 "AWS_ENDPOINT_URL",
                                 "AWS_ENDPOINT_URL_STS",
                                 "AWS_REGION",
                                 "AWS_DEFAULT_REGION",
                                 "AWS_CA_BUNDLE",
                                 "AWS_ACCESS_KEY_ID",
                                 "AWS_SECRET_ACCESS_KEY",
                                 "AWS_SESSION_TOKEN",
                                 "AWS_PROFILE",
                                 "AWS_WEB_IDENTITY_TOKEN_FILE",
                                 "AWS_ROLE_ARN",
                                 "AWS_ROLE_SESSION_NAME",
                                 "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
                                 "AWS_CONTAINER_CREDENTIALS_FULL_URI",
                                 "AWS_CONTAINER_AUTHORIZATION_TOKEN",
                                 "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
                                 "AWS_EC2_METADATA_SERVICE_ENDPOINT",
                                 "HOT_BACKUP_S3_PATH_STYLE",
                                 "HTTPS_PROXY",
                                 "https_proxy",
                                 "HTTP_PROXY",
                                 "http_proxy",
                                 "NO_PROXY",
                                 "no_proxy"}) {
            ::unsetenv(name);
        }
        harness::forget_cloud_variables();
        ::setenv("AWS_CONFIG_FILE", "/dev/null", 1);
        ::setenv("AWS_SHARED_CREDENTIALS_FILE", "/dev/null", 1);
        for (const auto& [name, value] : values) {
            ::setenv(name, value.c_str(), 1);
        }
    }
};
