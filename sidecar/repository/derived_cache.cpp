#include "sidecar/repository/derived_cache.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/repository/format/codec.hpp"

namespace hot_backup {
namespace {

// Entry ::= Size:24 Bytes, where Size is that of the value, or 0 if it is not compressed.
constexpr std::size_t derived_size_bytes = 3;

std::string pack_derived(std::string_view value) {
    const auto compressed = value.size() < max_extent_size ? compress(value) : std::string_view();
    return to_big_endian(compressed.empty() ? 0 : value.size(), derived_size_bytes)
        .append(compressed.empty() ? value : compressed);
}

std::optional<std::string> unpack_derived(std::string_view entry) {
    if (entry.size() < derived_size_bytes) {
        return std::nullopt;
    }
    const auto size = load_big_endian<derived_size_bytes>(entry.data());
    entry.remove_prefix(derived_size_bytes);
    if (size == 0) {
        return std::string(entry);
    }
    std::string value;
    return decompress(entry, size, value) ? std::optional(std::move(value)) : std::nullopt;
}

}  // namespace

DerivedCache::DerivedCache(const Repository& repository, const Path& directory,
                           const ObjectCacheLimits& limits)
    : entries_(directory, repository.id() + ' ' + repository.directory().native(), limits) {
    if (const auto& masters = repository.master_keys()) {
        const auto master = masters->rbegin()->second.bytes();
        secrets_ = {derive_key(master, repository.id(), "rabbitmq-hot-backup cache names"),
                    derive_key(master, repository.id(), "rabbitmq-hot-backup cache values")};
    }
}

std::string DerivedCache::name_of(const std::string& key) const {
    return secrets_ ? hmac_sha256(secrets_->names.bytes(), key) : key;
}

std::optional<std::string> DerivedCache::find(const std::string& key) const {
    constexpr auto nonce_size = AuthenticatedCipher::nonce_size;
    constexpr auto overhead = nonce_size + AuthenticatedCipher::tag_size;
    const auto stored = entries_.find_value(name_of(key)).value_or("");
    if (!secrets_) {
        return unpack_derived(stored);
    }
    if (stored.size() < overhead) {
        return std::nullopt;
    }
    const std::string_view sealed = stored;
    std::string entry(sealed.size() - overhead, '\0');
    AuthenticatedCipher cipher(secrets_->values);
    return cipher.open(sealed.substr(0, nonce_size), key, sealed.substr(nonce_size), entry.data())
               ? unpack_derived(entry)
               : std::nullopt;
}

void DerivedCache::put(const std::string& key, std::string_view value) {
    auto entry = pack_derived(value);
    if (secrets_) {
        const auto nonce = random_bytes(AuthenticatedCipher::nonce_size);
        std::string sealed(entry.size() + AuthenticatedCipher::tag_size, '\0');
        AuthenticatedCipher(secrets_->values).seal(nonce, key, entry, sealed.data());
        entry = nonce + sealed;
    }
    entries_.put_value(name_of(key), entry);
}

}  // namespace hot_backup
