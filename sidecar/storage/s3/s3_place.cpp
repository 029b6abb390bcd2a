#include "sidecar/base/environment.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/http_url.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>
#include <cctype>
#include <charconv>

namespace hot_backup {
namespace {

void read_endpoint(S3Place& place) {
    for (const char* name : {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"}) {
        if (const auto value = environment_value(name)) {
            const auto url = parse_http_url(*value);
            if (!url || url->target != "/" || !url->user_info.empty()) {
                throw Error(ErrorCode::usage, std::string(name) + " is no address of a store",
                            "It looks like https://s3.example.com:9000, without a path.");
            }
            place.endpoint = url->origin();
            return;
        }
    }
}

std::string named_region() {
    for (const char* name : {"AWS_REGION", "AWS_DEFAULT_REGION"}) {
        if (const auto value = environment_value(name)) {
            return *value;
        }
    }
    const std::string region = aws_profile()["region"];
    return region.empty() ? "us-east-1" : region;
}

void read_region(S3Place& place) {
    place.region = named_region();
    const auto is_allowed = [](char letter) {
        return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' ||
               letter == '_';
    };
    // It becomes a part of the host's name.
    if (!std::all_of(place.region.begin(), place.region.end(), is_allowed)) {
        throw Error(ErrorCode::usage, "there is no region " + place.region,
                    "AWS_REGION looks like eu-central-1.");
    }
}

void read_path_style(S3Place& place) {
    // No certificate of AWS is good for a bucket with dots in its name as a host.
    place.path_style = !place.endpoint.empty() || place.bucket.find('.') != std::string::npos;
    if (const auto value = environment_value("HOT_BACKUP_S3_PATH_STYLE")) {
        if (*value != "true" && *value != "false") {
            throw Error(ErrorCode::usage, "HOT_BACKUP_S3_PATH_STYLE is " + *value,
                        "It can be true or false.");
        }
        place.path_style = *value == "true";
    }
}

void read_lock(S3Place& place) {
    constexpr int most_days = 9999;
    const auto value = environment_value("HOT_BACKUP_S3_LOCK");
    if (!value) {
        return;
    }
    int days = 0;
    const char* unit = std::from_chars(value->data(), value->data() + value->size(), days).ptr;
    if (days < 1 || days > most_days || std::string_view(unit) != "d") {
        throw Error(ErrorCode::usage, "HOT_BACKUP_S3_LOCK is " + *value,
                    "It is a number of days from 1d to 9999d, such as 30d.");
    }
    place.lock = std::chrono::days(days);
}

void read_as_of(S3Place& place) {
    if (const auto value = environment_value("HOT_BACKUP_S3_AS_OF")) {
        place.as_of = parse_timestamp(*value);
        if (!place.as_of) {
            throw Error(ErrorCode::usage, "HOT_BACKUP_S3_AS_OF is " + *value,
                        "It is a time in UTC, such as 2026-12-18T14:05:00Z.");
        }
    }
}

}  // namespace

S3Place s3_place_from_environment(std::string_view url) {
    const StoreAddress address = parse_store_address(url, StoreKind::s3);
    S3Place place;
    place.bucket = address.bucket;
    place.prefix = address.prefix;
    read_endpoint(place);
    read_region(place);
    read_path_style(place);
    read_lock(place);
    read_as_of(place);
    place.ca_file = environment_value("AWS_CA_BUNDLE").value_or("");
    // So that a proxy that cannot be used is refused now, not when the first request goes out.
    proxy_for(bucket_server(place, place.region));
    return place;
}

}  // namespace hot_backup
