#include "sidecar/storage/azure/azure_listing.hpp"

#include "sidecar/base/timestamp.hpp"

#include <set>

namespace hot_backup {
namespace {

// Parses a listing entry, keeping the blob's full name. Returns nothing if it is malformed.
std::optional<StoredObject> listed_blob(const XmlElement& entry) {
    const XmlElement* properties = entry.find("Properties");
    if (properties == nullptr) {
        return std::nullopt;
    }
    const auto size = size_in((*properties)["Content-Length"]);
    const auto written = parse_http_date((*properties)["Last-Modified"]);
    const std::string tag = tag_in((*properties)["Etag"]);
    if (!size || !written || tag.empty()) {
        return std::nullopt;
    }
    return StoredObject{entry["Name"], *size, tag,
                        *written,      {},    (*properties)["AccessTier"] == "Archive"};
}

// The pages so far, by full names. Sorted here: a hierarchical namespace has another order.
class BlobPages {
public:
    BlobPages(std::string prefix, std::string_view delimiter)
        : prefix_(std::move(prefix)), delimiter_(delimiter) {}

    // Empty before the first page and after the last.
    const std::string& marker() const noexcept { return marker_; }

    std::string doubt_about(const XmlElement& page) const {
        if (page.name != "EnumerationResults" || page.find("Blobs") == nullptr) {
            return "it is not a list of blobs";
        }
        if (page.find("NextMarker") == nullptr) {
            return "it does not indicate whether the listing is complete";
        }
        if (page["Prefix"] != prefix_ || page["Delimiter"] != delimiter_) {
            return "it is the listing of another prefix";
        }
        if (page["Marker"].empty() != marker_.empty() || markers_.contains(page["NextMarker"])) {
            return "it is another page of the listing";
        }
        for (const XmlElement& entry : page.find("Blobs")->children) {
            const std::string& name = entry["Name"];
            if (name.empty() || (entry.name != "BlobPrefix" && !listed_blob(entry))) {
                return "an entry lacks its name, size, tag or time";
            }
            if (!name.starts_with(prefix_)) {
                return "it lists " + name + ", which is outside the prefix";
            }
            if (entry.name != "BlobPrefix" && blobs_.contains(name)) {
                return "it lists " + name + " again";
            }
        }
        return {};
    }

    // A page that leaves no doubt. It may be empty and still not the last.
    void add(const XmlElement& page) {
        for (const XmlElement& entry : page.find("Blobs")->children) {
            if (entry.name == "BlobPrefix") {
                prefixes_.insert(entry["Name"]);
            } else if ((*entry.find("Properties"))["ResourceType"] != "directory") {
                blobs_.emplace(entry["Name"], listed_blob(entry).value());
            }
        }
        marker_ = page["NextMarker"];
        if (!marker_.empty()) {
            markers_.insert(marker_);
        }
    }

    // With names that lack their first `skipped` bytes.
    ObjectStore::Listing listing(std::size_t skipped) const {
        ObjectStore::Listing all;
        for (const auto& [name, blob] : blobs_) {
            all.objects.push_back(blob);
            all.objects.back().key = name.substr(skipped);
        }
        for (const std::string& name : prefixes_) {
            all.prefixes.push_back(name.substr(skipped));
        }
        return all;
    }

private:
    const std::string prefix_;
    const std::string delimiter_;
    std::string marker_;
    std::set<std::string> markers_;
    std::map<std::string, StoredObject> blobs_;
    std::set<std::string> prefixes_;
};

}  // namespace

AzureRequest listing_request(const AzurePlace& place, const std::string& prefix) {
    AzureRequest request{.purpose = "list",
                         .method = "GET",
                         .key = prefix,
                         .is_container = true,
                         .query = {{"restype", "container"}, {"comp", "list"}}};
    if (const std::string begin = place.prefix + prefix; !begin.empty()) {
        request.query["prefix"] = begin;
    }
    return request;
}

ObjectStore::Listing list_blobs(AzureClient& client, const std::string& prefix,
                                std::string_view delimiter) {
    BlobPages pages(client.place().prefix + prefix, delimiter);
    std::optional<XmlElement> page;
    AzureRequest request = listing_request(client.place(), prefix);
    if (!delimiter.empty()) {
        request.query["delimiter"] = delimiter;
    }
    request.doubt = [&](const HttpAnswer& answer) -> std::string {
        page = xml_in(answer);
        return page ? pages.doubt_about(*page) : "it is not a complete XML document";
    };
    do {
        client.call(request);
        pages.add(page.value());
        request.query["marker"] = pages.marker();
    } while (!pages.marker().empty());
    return pages.listing(client.place().prefix.size());
}

}  // namespace hot_backup
