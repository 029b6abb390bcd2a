// The text form of keys, and encrypted blocks.
#include "sidecar/base/text.hpp"
#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "tests/repository/sample.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <random>

namespace crypto_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

std::string from_hex(std::string_view text) {
    std::string bytes(text.size() / 2, '\0');
    REQUIRE(decode_hex(text, bytes));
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
    std::string with_returns = "# a comment\n" + text;
    std::ranges::replace(with_returns, '\n', '\r');
    CHECK(same(with_returns));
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

    // By docs/internals/format.md, without our code but for the primitives.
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
