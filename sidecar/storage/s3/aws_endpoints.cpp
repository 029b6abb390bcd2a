#include "sidecar/storage/s3/aws_endpoints.hpp"

#include "sidecar/storage/s3/profile.hpp"

#include <strings.h>

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

struct Partition {
    std::string_view region_prefix;
    const char* domain;
    const char* dual_stack_domain;  // not S3's
};

const Partition& partition_of(const std::string& region) {
    static constexpr std::array<Partition, 3> partitions{{
        {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
        {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
        {"", "amazonaws.com", "api.aws"},
    }};
    return *std::ranges::find_if(partitions, [&region](const Partition& partition) {
        return region.starts_with(partition.region_prefix);
    });
}

}  // namespace

EndpointVariant endpoint_variant(const StoreConfig& config) {
    const auto is_on = [](const std::optional<StoreSetting>& setting) {
        return setting && ::strcasecmp(setting->value.c_str(), "true") == 0;
    };
    return {is_on(aws_setting(config, {"AWS_USE_FIPS_ENDPOINT"}, {"use_fips_endpoint"})),
            is_on(aws_setting(config, {"AWS_USE_DUALSTACK_ENDPOINT"},
                              {"s3.use_dualstack_endpoint", "use_dualstack_endpoint"}))};
}

std::string aws_s3_endpoint(const std::string& region, EndpointVariant variant) {
    return std::string(variant.fips ? "https://s3-fips." : "https://s3.") +
           (variant.dual_stack ? "dualstack." : "") + region + '.' + partition_of(region).domain;
}

std::string aws_sts_endpoint(const std::string& region, EndpointVariant variant) {
    // GovCloud's usual endpoint is its FIPS endpoint.
    const bool has_suffix = variant.fips && (variant.dual_stack || !region.starts_with("us-gov-"));
    const Partition& partition = partition_of(region);
    return (has_suffix ? "https://sts-fips." : "https://sts.") + region + '.' +
           (variant.dual_stack ? partition.dual_stack_domain : partition.domain);
}

}  // namespace hot_backup
