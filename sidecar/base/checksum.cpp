#include "sidecar/base/checksum.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/base/xxh3.h"

#include <cstddef>

namespace hot_backup {
namespace {

// For the machine that this runs on, not the one it was built on.
const xxh3_functions& xxh3() {
#ifdef HOT_BACKUP_XXH3_AVX2
    static const xxh3_functions& best = __builtin_cpu_supports("avx2") ? xxh3_avx2 : xxh3_generic;
    return best;
#else
    return xxh3_generic;
#endif
}

}  // namespace

std::string Digest::hex() const {
    return to_hex({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

std::optional<Digest> Digest::from_hex(std::string_view text) {
    Digest digest;
    const std::span decoded(reinterpret_cast<char*>(digest.bytes.data()), digest.bytes.size());
    return decode_hex(text, decoded) ? std::optional(digest) : std::nullopt;
}

Digest checksum(std::string_view bytes) {
    Digest digest;
    xxh3().hash(bytes.data(), bytes.size(), digest.bytes.data());
    return digest;
}

struct Checksum::State {
    alignas(64) std::array<std::byte, xxh3_state_size> bytes;
};

Checksum::Checksum() : state_(std::make_unique<State>()) {
    reset();
}

Checksum::~Checksum() = default;
Checksum::Checksum(Checksum&&) noexcept = default;
Checksum& Checksum::operator=(Checksum&&) noexcept = default;

void Checksum::update(std::string_view bytes) {
    xxh3().update(state_->bytes.data(), bytes.data(), bytes.size());
}

Digest Checksum::digest() const {
    Digest digest;
    xxh3().digest(state_->bytes.data(), digest.bytes.data());
    return digest;
}

void Checksum::reset() {
    xxh3().reset(state_->bytes.data());
}

}  // namespace hot_backup
