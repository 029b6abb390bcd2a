// S3 hints: what an operator can do about a request that the store refuses.
#pragma once

#include "sidecar/storage/s3/s3_client.hpp"

namespace hot_backup {

inline constexpr const char* not_s3_hint =
    "Check that the endpoint is an S3 service, and check any proxy in front of it.";

// `code` is S3's error code, which the answer to a HEAD lacks. Empty when there is no advice.
std::string refusal_hint(const S3Place& place, const S3Request& request, unsigned status,
                         const std::string& code);

ErrorCause refusal_cause(unsigned status, const std::string& code);

}  // namespace hot_backup
