// AWS endpoints: the addresses of AWS's own services in a region.
#pragma once

#include "sidecar/storage/store_settings.hpp"

#include <string>

namespace hot_backup {

struct EndpointVariant {
    bool fips = false;
    bool dual_stack = false;  // IPv6 too
};

// Reads AWS_USE_FIPS_ENDPOINT and AWS_USE_DUALSTACK_ENDPOINT, or their profile settings.
EndpointVariant endpoint_variant(const StoreConfig& config);

std::string aws_s3_endpoint(const std::string& region, EndpointVariant variant);
std::string aws_sts_endpoint(const std::string& region, EndpointVariant variant);

}  // namespace hot_backup
