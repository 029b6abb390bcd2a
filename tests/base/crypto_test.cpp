// The cryptographic primitives against the test vectors that their authors have published.
#include "sidecar/base/crypto.hpp"

#include "sidecar/base/text.hpp"

#include <catch2/catch.hpp>

namespace crypto_cases {

using namespace hot_backup;

namespace {

std::string from_hex(std::string_view text) {
    std::string bytes(text.size() / 2, '\0');
    REQUIRE(decode_hex(text, bytes));
    return bytes;
}

}  // namespace

TEST_CASE("MD5 is that of RFC 1321") {
    CHECK(md5("abc") == from_hex("900150983cd24fb0d6963f7d28e17f72"));
}

TEST_CASE("HMAC-SHA256 is that of RFC 4231") {
    CHECK(hmac_sha256("Jefe", "what do ya want for nothing?") ==
          from_hex("5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843"));
}

TEST_CASE("SHA-256 is what FIPS 180 says") {
    CHECK(sha256("abc") ==
          from_hex("ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"));
}

TEST_CASE("HKDF-SHA256 is that of RFC 5869") {
    // Test case 1 and 3; the first 32 bytes of what they put out.
    CHECK(derive_key(from_hex("0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b"),
                     from_hex("000102030405060708090a0b0c"), from_hex("f0f1f2f3f4f5f6f7f8f9"))
              .bytes() ==
          from_hex("3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf"));
    CHECK(derive_key(from_hex("0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b"), {}, {}).bytes() ==
          from_hex("8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d"));
}

TEST_CASE("scrypt is that of RFC 7914") {
    CHECK(stretch_password("password", "NaCl", {1024, 8, 16}).bytes() ==
          from_hex("fdbabe1c9d3472007856e7190d01e9fe7c6ad7cbc8237830e77376634b373162"));
    // What a repository asks for: more memory than the library takes without being told.
    CHECK_NOTHROW(stretch_password("password", "NaCl", {}));
}

TEST_CASE("X25519 is that of RFC 7748") {
    const Secret alice(
        from_hex("77076d0a7318a57d3c16c17251b26645df4c2f87ebc0992ab177fba51db92c2a"));
    const Secret bob(from_hex("5dab087e624a8a4b79e17f8b83800ee66f3bb1292618b6fd1c2f8b27ff88e0eb"));
    const auto shared =
        from_hex("4a5d9d5ba4ce2de1728e3bf480350f25e07e21c947d19e3376f09b3c1e161742");
    CHECK(public_key_of(alice) ==
          from_hex("8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a"));
    CHECK(agree(alice, public_key_of(bob)).bytes() == shared);
    CHECK(agree(bob, public_key_of(alice)).bytes() == shared);
}

TEST_CASE("AES-256-GCM is that of its specification") {
    AuthenticatedCipher cipher(
        Secret(from_hex("feffe9928665731c6d6a8f9467308308feffe9928665731c6d6a8f9467308308")));
    const auto nonce = from_hex("cafebabefacedbaddecaf888");
    const auto context = from_hex("feedfacedeadbeeffeedfacedeadbeefabaddad2");
    const auto text = from_hex(
        "d9313225f88406e5a55909c5aff5269a86a7a9531534f7da2e4c303d8a318a721c3c0c95956809532fcf0e24"
        "49a6b525b16aedf5aa0de657ba637b39");
    const auto sealed = from_hex(
        "522dc1f099567d07f47f37a32a84427d643a8cdcbfe5c0c97598a2bd2555d1aa8cb08e48590dbb3da7b08b10"
        "56828838c5f61e6393ba7a0abcc9f66276fc6ece0f4e1768cddf8853bb2d551b");
    std::string out(sealed.size(), '\0');
    cipher.seal(nonce, context, text, out.data());
    CHECK(out == sealed);
    std::string back(text.size(), '\0');
    CHECK(cipher.open(nonce, context, sealed, back.data()));
    CHECK(back == text);
    CHECK_FALSE(cipher.open(nonce, "another", sealed, back.data()));
    CHECK_FALSE(cipher.open(nonce, context, sealed.substr(1), back.data()));
    for (std::size_t at = 0; at < sealed.size(); ++at) {
        out[at] ^= 1;
        CHECK_FALSE(cipher.open(nonce, context, out, back.data()));
        out[at] ^= 1;
    }
}

}  // namespace crypto_cases
