#include "sidecar/base/error.hpp"
#include "sidecar/base/quantity.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/storage/http/http_url.hpp"
#include "sidecar/storage/s3/profile.hpp"
#include "sidecar/storage/s3/s3_client.hpp"
#include "sidecar/storage/s3/s3_reading.hpp"
#include "sidecar/storage/s3/s3_store.hpp"
#include "sidecar/storage/store_address.hpp"

#include <algorithm>
#include <cctype>

namespace hot_backup {
namespace {

void read_endpoint(S3Place& place) {
    place.variant = endpoint_variant(place.config);
    const auto setting = aws_setting(place.config, {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"},
                                     {"s3.endpoint_url", "endpoint_url"});
    if (!setting) {
        return;
    }
    const auto url = parse_http_url(setting->value);
    if (!url || url->target != "/" || !url->user_info.empty()) {
        throw Error(ErrorCode::usage, setting->name + " is not a valid endpoint",
                    "Expected a URL such as https://s3.example.com:9000, without a path.");
    }
    place.endpoint = url->origin();
}

void read_region(S3Place& place) {
    const auto setting =
        aws_setting(place.config, {"AWS_REGION", "AWS_DEFAULT_REGION"}, {"region"});
    if (!setting) {
        Profile(place.config).require();
        return;
    }
    place.region = setting->value;
    const auto is_allowed = [](char letter) {
        return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' ||
               letter == '_';
    };
    // It becomes a part of the host's name.
    if (!std::all_of(place.region.begin(), place.region.end(), is_allowed)) {
        throw Error(ErrorCode::usage, "invalid region " + place.region,
                    "Set " + setting->name + " to a region such as eu-central-1.");
    }
}

void read_path_style(S3Place& place) {
    const auto setting =
        aws_setting(place.config, {"HOT_BACKUP_S3_PATH_STYLE"}, {"s3.addressing_style"});
    const std::string style = setting ? setting->value : "auto";
    if (style == "auto") {
        // No certificate of AWS is good for a bucket with dots in its name as a host.
        place.path_style = !place.endpoint.empty() || place.bucket.contains('.');
    } else if (style == "true" || style == "path") {
        place.path_style = true;
    } else if (style == "false" || style == "virtual") {
        // These have no subdomains.
        const auto url = parse_http_url(place.endpoint);
        place.path_style = url && (is_ip_address(url->host) || is_loopback(url->host));
    } else {
        throw Error(ErrorCode::usage, setting->name + " has the invalid value " + style,
                    "Expected auto, true or false.");
    }
}

// Its value goes into a header.
std::optional<StoreSetting> header_setting(std::optional<StoreSetting> setting) {
    if (setting && !std::ranges::all_of(
                       setting->value, [](char letter) { return letter > ' ' && letter <= '~'; })) {
        throw Error(ErrorCode::usage, setting->name + " contains a space or a special character",
                    "Expected a single word.");
    }
    return setting;
}

void read_server_side_encryption(S3Place& place) {
    const StoreConfig config =
        place.config.owner_of({"HOT_BACKUP_S3_SSE", "HOT_BACKUP_S3_KMS_KEY_ID"});
    const auto sse = config.own_setting("HOT_BACKUP_S3_SSE");
    const auto key = header_setting(config.own_setting("HOT_BACKUP_S3_KMS_KEY_ID"));
    if (sse && sse->value != "AES256" && sse->value != "aws:kms" && sse->value != "aws:kms:dsse") {
        throw Error(ErrorCode::usage, sse->name + " has the invalid value " + sse->value,
                    "Expected AES256, aws:kms or aws:kms:dsse.");
    }
    if (key && sse && sse->value == "AES256") {
        throw Error(ErrorCode::usage, key->name + " is set, but " + sse->name + " is AES256",
                    "A KMS key needs aws:kms.");
    }
    place.sse = sse ? sse->value : key ? "aws:kms" : "";
    place.kms_key_id = key ? key->value : "";
}

void read_storage_class(S3Place& place) {
    const auto setting = header_setting(place.config.setting("HOT_BACKUP_S3_STORAGE_CLASS"));
    if (setting && is_cold_storage(setting->value)) {
        throw Error(ErrorCode::usage,
                    setting->name + " is " + setting->value +
                        ", an archive class that cannot be read immediately",
                    "Verification and incremental backups read existing objects. Use STANDARD_IA "
                    "or GLACIER_IR.");
    }
    place.storage_class = setting ? setting->value : "";
}

void read_lock(S3Place& place) {
    constexpr std::chrono::days longest{9999};
    const auto setting = place.config.setting("HOT_BACKUP_S3_LOCK");
    if (!setting) {
        return;
    }
    const auto period = parse_duration(setting->value, {}).value_or(std::chrono::milliseconds(0));
    const auto days = std::chrono::floor<std::chrono::days>(period);
    if (days != period || days < std::chrono::days(1) || days > longest) {
        throw Error(ErrorCode::usage, setting->name + " has the invalid value " + setting->value,
                    "Expected a whole number of days from 1d to 9999d, such as 30d or 2w.");
    }
    place.lock = days;
}

void read_as_of(S3Place& place) {
    if (const auto setting = place.config.setting("HOT_BACKUP_S3_AS_OF")) {
        place.as_of = parse_timestamp(setting->value);
        if (!place.as_of) {
            throw Error(ErrorCode::usage,
                        setting->name + " has the invalid value " + setting->value,
                        "Expected a UTC timestamp, such as 2026-12-18T14:05:00Z.");
        }
    }
}

}  // namespace

std::string setting_name(StoreRole role, std::string_view setting) {
    std::string variable = "HOT_BACKUP_S3_";
    for (const char letter : setting) {
        variable += static_cast<char>(std::toupper(static_cast<unsigned char>(letter)));
    }
    return (role == StoreRole::copy ? "hot_backup.copy_to.s3." : "hot_backup.s3.") +
           std::string(setting) + " (" + variable_for(role, variable) + ')';
}

S3Place s3_place_from_environment(std::string_view url, const StoreConfig& base) {
    const StoreAddress address = parse_store_address(url, StoreKind::s3);
    S3Place place;
    place.config = base.for_location(url);
    place.bucket = address.bucket;
    place.prefix = address.prefix;
    read_endpoint(place);
    read_region(place);
    read_path_style(place);
    read_server_side_encryption(place);
    read_storage_class(place);
    read_lock(place);
    read_as_of(place);
    const auto ca_file = aws_setting(place.config, {"AWS_CA_BUNDLE"}, {"ca_bundle"});
    place.ca_file = ca_file ? ca_file->value : "";
    if (place.config.role() == StoreRole::copy) {
        place.dialect.ca_variable = "HOT_BACKUP_COPY_AWS_CA_BUNDLE";
    }
    // So that a proxy that cannot be used is refused now, not when the first request goes out.
    proxy_for(bucket_server(place, place.region));
    return place;
}

}  // namespace hot_backup
