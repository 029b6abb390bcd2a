// Azure listings: all blobs below a prefix, page by page.
//
// Garbage collection deletes what a listing does not name. So a listing is complete or an Error:
// each page must answer its request, with well-formed entries, and say whether another follows.
#pragma once

#include "sidecar/storage/azure/azure_client.hpp"

namespace hot_backup {

// As ObjectStore::list().
ObjectStore::Listing list_blobs(AzureClient& client, const std::string& prefix,
                                std::string_view delimiter);

// The request for the first page. `prefix` is relative to place.prefix.
AzureRequest listing_request(const AzurePlace& place, const std::string& prefix);

}  // namespace hot_backup
