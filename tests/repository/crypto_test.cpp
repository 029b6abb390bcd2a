// The primitives of encrypted repositories against the vectors that their authors have published,
// the text of keys, and blocks.
#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "tests/repository/sample.hpp"

#include <catch2/catch.hpp>
#include <random>

namespace crypto_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

std::string from_hex(std::string_view text) {
    std::string bytes;
    for (std::size_t at = 0; at + 1 < text.size(); at += 2) {
        bytes += static_cast<char>(std::stoi(std::string(text.substr(at, 2)), nullptr, 16));
    }
    return bytes;
}

std::string error_in(const std::string& text) {
    try {
        key_from_text(text);
    } catch (const BadKeyText& bad) {
        return bad.what();
    }
    return {};
}

}  // namespace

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

// ---- Keys as text -------------------------------------------------------------------------------

TEST_CASE("a key is typed in again as it was printed, or nearly so") {
    const Secret key(from_hex("000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"));
    const std::string text = key_to_text(key);
    CHECK(text ==
          "000G-40R4-0M30-FA2G\n"
          "104G-M2RC-1M70-Z655\n"
          "208H-44RM-2MB1-F7XF\n"
          "30CH-M6RW-3MF1-Z4EH\n");
    const auto same = [&](const std::string& typed) {
        return key_from_text(typed).bytes() == key.bytes();
    };
    CHECK(same(text));
    std::string typed = "\xEF\xBB\xBF# from the safe\r\n\r\n";
    for (const char letter : text) {
        typed += letter == '\n'  ? std::string("  \r\n")
                 : letter == '-' ? std::string(" ")
                 : letter == '0' ? std::string("o")
                 : letter == '1' ? std::string("l")
                                 : std::string(1, static_cast<char>(std::tolower(letter)));
    }
    CHECK(same(typed));
    CHECK(same(text.substr(0, text.size() - 1)));
}

TEST_CASE("a slip in a typed key is found, and its line named") {
    std::mt19937 random(7);
    constexpr std::string_view letters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
    unsigned found = 0;
    for (unsigned round = 0; round < 2000; ++round) {
        const std::string text = key_to_text(Secret::random());
        std::string typed = text;
        const std::size_t at = random() % typed.size();
        if (letters.find(typed[at]) == std::string_view::npos) {
            continue;
        }
        typed[at] = letters[random() % letters.size()];
        const std::string line = std::to_string(at / 20 + 1);
        const auto error = typed == text ? "line " + line + " " : error_in(typed);
        found += error.starts_with("line " + line + " ") ? 0U : 1U;
    }
    CHECK(found <= 1);  // one in 65,536 has the same check characters
}

TEST_CASE("what is no key is refused with a reason") {
    const std::string text = key_to_text(Secret::random());
    CHECK(error_in("") == "a key has four lines, and there are 0");
    CHECK(error_in(text.substr(0, 60)) == "a key has four lines, and there are 3");
    CHECK(has(error_in(text + text.substr(0, 20)), "line 5"));
    CHECK(has(error_in(text.substr(20, 20) + text.substr(0, 20) + text.substr(40)), "line 1"));
    for (const std::string other : {"-----BEGIN PRIVATE KEY-----\n", "secret",
                                    "0123456789abcdef0123456789abcdef\n", "AGE-SECRET-KEY-1QQ"}) {
        CHECK(has(error_in(other), "line 1 of the key does not have sixteen letters"));
    }
    std::mt19937 random(11);
    for (unsigned round = 0; round < 5000; ++round) {
        std::string noise(random() % 100, '\0');
        for (char& byte : noise) {
            byte = static_cast<char>(random() % 3 == 0 ? '\n' : random());
        }
        CHECK_FALSE(error_in(noise).empty());
    }
}

// ---- Blocks -------------------------------------------------------------------------------------

TEST_CASE("a block is what the format says, and opens only in its place") {
    const MasterKeys masters{{1, Secret::random()}, {2, Secret::random()}};
    BlockCipher cipher(masters);
    std::string stored;
    cipher.seal(5, true, "content", stored);
    REQUIRE(stored.size() == 7 + block_overhead);
    CHECK(stored.substr(0, 20) == std::string("RHBBLOCK\0\0\0\1\0\0\0\1\0\0\0\2", 20));
    const auto head = read_block_head(stored);
    REQUIRE(head);
    CHECK(head->last);
    CHECK(head->key == cipher.key());

    // By docs/format.md, without our code but for the primitives.
    const std::string_view block = stored;
    const Digest digest = checksum(block.substr(0, block.size() - 16));
    CHECK(block.substr(block.size() - 16) == std::string(digest.bytes.begin(), digest.bytes.end()));
    AuthenticatedCipher plain(
        derive_key(masters.at(2).bytes(), block.substr(20, 16), "rabbitmq-hot-backup file"));
    std::string content(7, '\0');
    CHECK(plain.open(block.substr(36, 12),
                     std::string(block.substr(0, 36)) + std::string("\0\0\0\0\0\0\0\5", 8),
                     block.substr(48, 7 + 16), content.data()));
    CHECK(content == "content");

    CHECK(cipher.open(5, stored, content.data()));
    CHECK_FALSE(cipher.open(4, stored, content.data()));
    CHECK_FALSE(BlockCipher(masters).open(5, stored, content.data()));
    CHECK(has(error_of([&] {
                  BlockCipher({{1, masters.at(1)}}, cipher.key());
              }).what(),
              "master key 2"));
    std::string again;
    cipher.seal(5, true, "content", again);
    CHECK(again.substr(36, 12) != stored.substr(36, 12));

    for (std::size_t at = 0; at < stored.size(); ++at) {
        std::string changed = stored;
        changed[at] ^= 1;
        CHECK_FALSE(read_block_head(changed));
    }
}

TEST_CASE("sizes of contents and of files belong to each other") {
    for (const auto blocks : std::vector<std::uint64_t>{0, 1, 2, 16384}) {
        for (const auto more : std::vector<std::uint64_t>{0, 1, 2, 1000, 65455}) {
            const auto size = blocks * block_content + more;
            CHECK(content_size(stored_size(size)) == size);
        }
    }
    CHECK(stored_size(1) == 1 + block_overhead);
    CHECK(stored_size(block_content) == block_size);
    CHECK(content_size(block_overhead) == 0);
}

}  // namespace crypto_cases
