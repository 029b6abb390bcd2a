#include "sidecar/storage/store_address.hpp"

#include "sidecar/storage/store_settings.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <filesystem>

namespace hot_backup {
namespace {

struct StoreScheme {
    StoreKind kind;
    std::string_view start;
    std::string_view bucket_noun;
    std::string_view form;
    std::string_view variables;  // how the names of its own begin
};

constexpr std::array store_schemes{
    StoreScheme{StoreKind::s3, "s3://", "bucket", "s3://BUCKET/PREFIX", "HOT_BACKUP_S3_"},
    StoreScheme{StoreKind::azure, "azure://", "container", "azure://CONTAINER/PREFIX",
                "HOT_BACKUP_AZURE_"},
    StoreScheme{StoreKind::google, "gs://", "bucket", "gs://BUCKET/PREFIX", "HOT_BACKUP_GS_"}};

const StoreScheme& scheme_of(StoreKind kind) {
    return *std::ranges::find(store_schemes, kind, &StoreScheme::kind);
}

[[noreturn]] void refuse_store_address(const StoreScheme& scheme, const std::string& what) {
    throw Error(ErrorCode::usage, what,
                "Expected a " + std::string(scheme.bucket_noun) + " location such as " +
                    std::string(scheme.form) + '.');
}

std::string checked_bucket(const StoreScheme& scheme, std::string_view name) {
    const auto is_allowed = [](char letter) {
        return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' ||
               letter == '.' || letter == '_';
    };
    // The name is not repeated: somebody may have written keys there.
    if (name.empty() || !std::ranges::all_of(name, is_allowed)) {
        refuse_store_address(scheme, "invalid " + std::string(scheme.bucket_noun) +
                                         " name: expected letters, digits, dots and hyphens");
    }
    return std::string(name);
}

std::string checked_prefix(const StoreScheme& scheme, std::string_view path) {
    while (path.ends_with('/')) {
        path.remove_suffix(1);
    }
    for (std::string_view rest = path; !rest.empty();) {
        const auto end = std::min(rest.find('/'), rest.size());
        const auto part = rest.substr(0, end);
        // Proxies and some stores take these away from a path.
        if (part.empty() || part == "." || part == "..") {
            refuse_store_address(scheme, "the prefix " + std::string(path) +
                                             " has an empty, \".\" or \"..\" component");
        }
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return path.empty() ? std::string() : std::string(path) + '/';
}

// Also true for a path to be created in an existing directory, unless that is named like `s3:`,
// which is the leftover of a mistyped URL.
bool is_existing_directory(std::string_view location) {
    std::error_code error;
    const std::string_view first = location.substr(0, location.find('/'));
    return location.find("://") != location.find(':') &&
           std::filesystem::is_directory(first.ends_with(':') ? location : first, error);
}

}  // namespace

std::optional<StoreKind> store_kind(std::string_view location) {
    const auto found = std::ranges::find_if(store_schemes, [location](const StoreScheme& scheme) {
        return location.starts_with(scheme.start);
    });
    return found == store_schemes.end() ? std::nullopt : std::optional(found->kind);
}

StoreAddress parse_store_address(std::string_view location, StoreKind kind) {
    const StoreScheme& scheme = scheme_of(kind);
    if (!location.starts_with(scheme.start)) {
        refuse_store_address(scheme, "the location of a " + std::string(scheme.bucket_noun) +
                                         " must begin with " + std::string(scheme.start));
    }
    // First, and without repeating it: it may be a URL with a signature.
    if (kind == StoreKind::azure && location.find_first_of("?\\") != location.npos) {
        throw Error(ErrorCode::usage,
                    "an azure:// location must not contain a question mark or a backslash",
                    "Put a shared access signature in hot_backup.azure.sas_file or "
                    "AZURE_STORAGE_SAS_TOKEN.");
    }
    location.remove_prefix(scheme.start.size());
    const auto slash = std::min(location.find('/'), location.size());
    return {checked_bucket(scheme, location.substr(0, slash)),
            checked_prefix(scheme, location.substr(std::min(slash + 1, location.size())))};
}

bool has_scheme(std::string_view location) {
    const std::string_view first = location.substr(0, location.find('/'));
    const auto colon = first.find(':');
    if (colon == first.npos) {
        return false;
    }
    const auto is_digit_at = [first](std::size_t at) {
        return at < first.size() && std::isdigit(static_cast<unsigned char>(first[at])) != 0;
    };
    return colon < 2 || !is_digit_at(colon - 2) || !is_digit_at(colon - 1) ||
           !is_digit_at(colon + 1) || !is_digit_at(colon + 2);
}

void refuse_unknown_scheme(std::string_view location) {
    if (const auto kind = store_kind(location)) {
        parse_store_address(location, *kind);
        return;
    }
    if (!has_scheme(location) || is_existing_directory(location)) {
        return;
    }
    std::string forms;
    for (const StoreScheme& scheme : store_schemes) {
        forms += std::string(scheme.form) + ", ";
    }
    // The rest is not repeated: it may hold a password or a signature.
    const auto end =
        std::min(location.find_first_not_of('/', location.find(':') + 1), location.size());
    throw Error(ErrorCode::usage,
                "unknown scheme in the repository location that begins with " +
                    std::string(location.substr(0, end)),
                "Use " + forms +
                    "or a directory; write ./NAME for a new directory with a colon in its name. "
                    "SFTP and other storage work through `rclone serve s3`.");
}

std::chrono::days unsupported_lock(std::string_view location, const StoreConfig& base) {
    const StoreKind kind = store_kind(location).value();
    const StoreConfig config = base.for_location(location);
    std::chrono::days lock{0};
    for (const StoreKind named : {StoreKind::s3, kind}) {
        const std::string start(scheme_of(named).variables);
        if (const auto as_of = config.setting(start + "AS_OF")) {
            throw Error(ErrorCode::usage,
                        as_of->name + " is not supported for " + std::string(scheme_of(kind).start),
                        "Unset it. Only a versioned S3 bucket can be read at a point in time.");
        }
        if (config.setting(start + "LOCK")) {
            lock = std::chrono::days(1);
        }
    }
    return lock;
}

Error no_object_lock(std::string_view scheme) {
    return {ErrorCode::usage, "object lock is not supported for " + std::string(scheme),
            "Remove hot_backup.s3.lock or HOT_BACKUP_S3_LOCK, or use an s3:// repository. For the "
            "copies alone, set hot_backup.copy_to.s3.lock = none."};
}

std::string undelete_advice(std::string_view location) {
    if (store_kind(location) != StoreKind::s3) {
        return {};
    }
    if (const auto as_of =
            program_store_config().for_location(location).setting("HOT_BACKUP_S3_AS_OF")) {
        return " The bucket was read as of " + as_of->value + ": try another time in " +
               as_of->name + '.';
    }
    return " If backups were deleted from a bucket with versioning or object lock, set "
           "HOT_BACKUP_S3_AS_OF to a time before the deletion, then `restore` or `copy` them.";
}

std::string missing_repository_advice(std::string_view location) {
    return store_kind(location) ? "Check the location and the endpoint." + undelete_advice(location)
                                : "Check that its disk is mounted.";
}

}  // namespace hot_backup
