// Replaces the functions with which a static program loads shared objects. Those of the host were
// built for another C library, and crash in ours. Every caller treats the module as not installed.
#include <openssl/crypto.h>

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names

// OpenSSL's providers and engines.
extern "C" void* __wrap_dlopen(const char*, int) noexcept {
    return nullptr;
}

// The C library's own: name services, character sets of iconv, and libidn2.
extern "C" void* __wrap___libc_dlopen_mode(const char*, int) noexcept {
    return nullptr;
}

extern "C" decltype(OPENSSL_init_crypto) __real_OPENSSL_init_crypto;

// The host's openssl.cnf may require such providers. OpenSSL reads it at its first use, by
// whichever library that is.
extern "C" int __wrap_OPENSSL_init_crypto(uint64_t options, const OPENSSL_INIT_SETTINGS* settings) {
    if ((options & OPENSSL_INIT_LOAD_CONFIG) != 0) {
        options ^= OPENSSL_INIT_LOAD_CONFIG;
        options |= OPENSSL_INIT_NO_LOAD_CONFIG;
    }
    return __real_OPENSSL_init_crypto(options, settings);
}

// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
