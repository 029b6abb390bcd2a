#include "sidecar/storage/s3/s3_listing.hpp"

#include "sidecar/storage/s3/s3_reading.hpp"

#include <algorithm>
#include <set>

namespace hot_backup {
namespace {

using Query = std::map<std::string, std::string>;

// A key as this page of a listing encodes it.
std::string listed_key(const XmlElement& page, std::string text) {
    if (page["EncodingType"] != "url") {
        return text;
    }
    std::replace(text.begin(), text.end(), '+', ' ');
    return percent_decode(text);
}

bool is_well_formed(const XmlElement& entry) {
    return !entry["Key"].empty() && time_in(entry["LastModified"]) &&
           (entry.name == "DeleteMarker" || size_in(entry["Size"]));
}

// Parses a listing entry, which must be well-formed.
StoredObject listed_object(std::string key, const XmlElement& entry) {
    const std::uint64_t size = size_in(entry["Size"]).value_or(0);
    const StoreTime written = time_in(entry["LastModified"]).value();
    return {std::move(key), size, object_tag(entry["ETag"], size, written),
            written,        {},   is_cold_storage(entry["StorageClass"])};
}

struct PagedRequest {
    const char* purpose;
    std::string_view root;  // of each page
    Query query;
    // The parameters that ask for the page after a truncated one; empty when it names none.
    std::function<Query(const XmlElement&)> next;
    // As S3Request::doubt, for the entries of a page.
    std::function<std::string(const XmlElement&)> doubt;
};

void for_each_page(S3Client& client, const PagedRequest& paged,
                   const std::function<void(const XmlElement&)>& consume) {
    std::set<Query> positions{Query()};
    const auto doubt = [&](const XmlElement& page) -> std::string {
        if (page.name != paged.root) {
            return "it is <" + page.name + ">, not <" + std::string(paged.root) + '>';
        }
        if (page["IsTruncated"] == "true" && positions.contains(paged.next(page))) {
            return "the listing is truncated and has no usable continuation token";
        }
        return paged.doubt(page);
    };
    for (Query position;;) {
        Query query = paged.query;
        query.insert(position.begin(), position.end());
        const XmlElement page = client.call_for_xml(
            {.purpose = paged.purpose, .method = "GET", .is_bucket = true, .query = query}, doubt);
        consume(page);
        if (page["IsTruncated"] != "true") {
            return;
        }
        position = paged.next(page);
        positions.insert(position);
    }
}

bool says_whether_truncated(const XmlElement& page) {
    return page["IsTruncated"] == "true" || page["IsTruncated"] == "false";
}

// Stores differ in how they echo the prefix: encoded or not, with its last slash or without.
bool is_of_prefix(const XmlElement& page, const std::string& prefix) {
    const auto matches = [&](const std::string& echo) {
        return echo == prefix || echo + '/' == prefix;
    };
    return page["Prefix"].empty() || matches(page["Prefix"]) ||
           matches(percent_decode(page["Prefix"])) || matches(listed_key(page, page["Prefix"]));
}

// `known` has the keys of the earlier pages.
std::string doubt_about_objects(const XmlElement& page, const std::string& prefix,
                                const std::map<std::string, StoredObject>& known) {
    if (!says_whether_truncated(page)) {
        return "it does not indicate whether the listing is complete";
    }
    if (!is_of_prefix(page, prefix)) {
        return "it is the listing of another prefix";
    }
    std::uint64_t entries = 0;
    for (const XmlElement& entry : page.children) {
        const bool is_object = entry.name == "Contents";
        if (!is_object && entry.name != "CommonPrefixes") {
            continue;
        }
        ++entries;
        const std::string key = listed_key(page, entry[is_object ? "Key" : "Prefix"]);
        if (is_object && !is_well_formed(entry)) {
            return "an entry lacks its key, size or time";
        }
        if (!key.starts_with(prefix)) {
            return "it lists " + key + ", which is outside the prefix";
        }
        if (is_object && known.contains(key)) {
            return "it lists " + key + " again";
        }
    }
    // Not every store counts the common prefixes.
    return size_in(page["KeyCount"]).value_or(0) > entries ? "it has fewer entries than it declares"
                                                           : "";
}

bool is_version(const XmlElement& entry) {
    return entry.name == "Version" || entry.name == "DeleteMarker";
}

std::string doubt_about_versions(const XmlElement& page) {
    if (!says_whether_truncated(page)) {
        return "it does not indicate whether the listing is complete";
    }
    const bool is_malformed = std::ranges::any_of(page.children, [](const XmlElement& entry) {
        return is_version(entry) && (!is_well_formed(entry) || entry["VersionId"].empty());
    });
    return is_malformed ? "an entry lacks its key, version, size or time" : "";
}

// Some stores leave IsTruncated out here. An upload that is overlooked loses nothing.
std::string doubt_about_uploads(const XmlElement& page) {
    // Aborting an upload without an ID would delete the object of that key.
    const bool is_malformed = std::ranges::any_of(page.children, [](const XmlElement& entry) {
        return entry.name == "Upload" && entry["UploadId"].empty();
    });
    return is_malformed ? "an upload lacks its ID" : "";
}

Query after_markers(const XmlElement& page, const char* id_parameter, const char* id_element) {
    const std::string key = listed_key(page, page["NextKeyMarker"]);
    return key.empty() ? Query() : Query{{"key-marker", key}, {id_parameter, page[id_element]}};
}

// MinIO finds no upload by a prefix, so the whole bucket is asked first. Nothing when that is a
// long list, or not allowed.
std::optional<XmlElement> all_uploads_in_one_page(S3Client& client, const PagedRequest& paged) {
    try {
        XmlElement page = client.call_for_xml({.purpose = paged.purpose,
                                               .method = "GET",
                                               .is_bucket = true,
                                               .query = {{"uploads", ""}}},
                                              [&paged](const XmlElement& answer) {
                                                  return answer.name == paged.root
                                                             ? paged.doubt(answer)
                                                             : "it is not a list of uploads";
                                              });
        return page["IsTruncated"] == "true" ? std::nullopt : std::optional(std::move(page));
    } catch (const S3Refusal& refusal) {
        if (refusal.status() != 403) {
            throw;
        }
        return std::nullopt;
    }
}

}  // namespace

ObjectStore::Listing list_objects(S3Client& client, const std::string& prefix,
                                  std::string_view delimiter) {
    const std::size_t own = client.place().prefix.size();
    const std::string begin = client.place().prefix + prefix;
    // Sorted here: not every store keeps the order of bytes.
    std::map<std::string, StoredObject> objects;
    std::set<std::string> prefixes;
    PagedRequest paged{
        "list",
        "ListBucketResult",
        {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", begin}},
        [](const XmlElement& page) {
            const std::string& token = page["NextContinuationToken"];
            return token.empty() ? Query() : Query{{"continuation-token", token}};
        },
        [&](const XmlElement& page) { return doubt_about_objects(page, begin, objects); }};
    if (!client.place().dialect.encodes_listings) {
        paged.query.erase("encoding-type");
    }
    if (!delimiter.empty()) {
        paged.query["delimiter"] = delimiter;
    }
    for_each_page(client, paged, [&](const XmlElement& page) {
        for (const XmlElement& entry : page.children) {
            if (entry.name == "Contents") {
                const std::string key = listed_key(page, entry["Key"]);
                objects.emplace(key, listed_object(key.substr(own), entry));
            } else if (entry.name == "CommonPrefixes") {
                prefixes.insert(listed_key(page, entry["Prefix"]).substr(own));
            }
        }
    });
    ObjectStore::Listing listing;
    for (auto& [key, object] : objects) {
        listing.objects.push_back(std::move(object));
    }
    listing.prefixes.assign(prefixes.begin(), prefixes.end());
    return listing;
}

void list_versions(S3Client& client, const std::function<void(const ObjectVersion&)>& consume) {
    const std::string& begin = client.place().prefix;
    const PagedRequest paged{"list the versions in",
                             "ListVersionsResult",
                             {{"versions", ""}, {"encoding-type", "url"}, {"prefix", begin}},
                             [](const XmlElement& page) {
                                 return after_markers(page, "version-id-marker",
                                                      "NextVersionIdMarker");
                             },
                             doubt_about_versions};
    for_each_page(client, paged, [&](const XmlElement& page) {
        for (const XmlElement& entry : page.children) {
            const std::string key = listed_key(page, entry["Key"]);
            if (is_version(entry) && key.starts_with(begin)) {
                consume({listed_object(key.substr(begin.size()), entry), entry["VersionId"],
                         entry.name == "DeleteMarker"});
            }
        }
    });
}

std::vector<UnfinishedUpload> list_uploads(S3Client& client, const std::string& prefix) {
    const std::size_t own = client.place().prefix.size();
    const std::string begin = client.place().prefix + prefix;
    const PagedRequest paged{"list the uploads to",
                             "ListMultipartUploadsResult",
                             {{"uploads", ""}, {"prefix", begin}},
                             [](const XmlElement& page) {
                                 return after_markers(page, "upload-id-marker",
                                                      "NextUploadIdMarker");
                             },
                             doubt_about_uploads};
    std::vector<UnfinishedUpload> uploads;
    const auto consume = [&](const XmlElement& page) {
        for (const XmlElement& entry : page.children) {
            // Those of others must not suffer.
            if (entry.name == "Upload" && entry["Key"].starts_with(begin)) {
                uploads.push_back({entry["Key"].substr(own), entry["UploadId"]});
            }
        }
    };
    try {
        if (const auto all = all_uploads_in_one_page(client, paged)) {
            consume(*all);
        } else {
            for_each_page(client, paged, consume);
        }
    } catch (const S3Refusal& refusal) {
        // How `rclone serve s3` says that the bucket has never had one.
        if (refusal.s3_code() != "NoSuchUpload") {
            throw;
        }
    }
    return uploads;
}

}  // namespace hot_backup
