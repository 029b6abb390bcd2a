// Encrypted repositories: who gets in and who does not, what can be read of them without a key, and
// that no accident locks everybody out.
#include "sidecar/base/unicode.hpp"
#include "sidecar/repository/annotations.hpp"
#include "sidecar/repository/copy/archive.hpp"
#include "sidecar/repository/copy/copy.hpp"
#include "sidecar/repository/encryption/encrypted_block.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/encryption/password.hpp"
#include "sidecar/repository/maintenance/stored_check.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/temp_dir.hpp"
#include "tests/repository/faulty_file_system.hpp"
#include "tests/repository/memory_file_system.hpp"
#include "tests/repository/sample.hpp"
#include "tests/repository/sampling.hpp"

#include <catch2/catch.hpp>
#include <cerrno>
#include <fstream>

namespace encryption_cases {

using namespace hot_backup;
using namespace repository_test;

namespace {

const std::string sample_id = "20261122T073241.512Z";

// Files with keys.
class Keys {
public:
    KeySource make(const std::string& name) const {
        make_key_file(files_ / name, Secret::random());
        return {files_ / name, {}, {}};
    }
    Path path(const std::string& name) const { return files_ / name; }

private:
    harness::TempDir files_;
};

KeySource with_password(const std::string& password) {
    return {{}, [password] { return password; }, {}};
}

// A repository with one sample backup, in memory, and its key.
struct Encrypted {
    Keys keys;
    KeySource key = keys.make("key");
    MemoryFileSystem disk;
    Repository repository = Repository::open_or_create(disk, "/r", {}, key);

    Encrypted() {
        write_sample(repository);
        protect(repository, sample_id, {sample_time(), "the reason"});
    }

    Repository open() { return Repository::open(disk, "/r", key); }
    KeyRing ring() { return {disk, "/r/keys"}; }
};

std::string refusal(MemoryFileSystem& disk, const KeySource& key) {
    const Error error = error_of([&] { Repository::open(disk, "/r", key); });
    CHECK(error.code() == ErrorCode::failed);
    CHECK_FALSE(error.hint().empty());
    return error.what();
}

bool all_is_whole(Encrypted& sample) {
    try {
        const Repository repository = sample.open();
        return verify_backup(repository, sample_id).whole() && sample.ring().problem().empty() &&
               read_annotations(repository, sample_id).protection->reason == "the reason";
    } catch (const Error& error) {
        REQUIRE(error.code() == ErrorCode::damaged);
        return false;
    }
}

bool stored_is_whole(Encrypted& sample) {
    try {
        return check_stored(sample.disk, "/r", {}).findings.empty();
    } catch (const Error& error) {
        REQUIRE(error.code() == ErrorCode::damaged);
        return false;
    }
}

}  // namespace

TEST_CASE("an encrypted backup is read with its key, and with no other") {
    Encrypted sample;
    CHECK(read_backup(sample.open(), sample_id) == sample_files());
    CHECK(all_is_whole(sample));

    CHECK_THROWS_AS(Repository::open(sample.disk, "/r", {}), NoKey);
    CHECK(has(refusal(sample.disk, {}), "is encrypted, and no key was given"));
    CHECK(has(refusal(sample.disk, sample.keys.make("other")), "does not open repository /r"));
    CHECK(has(refusal(sample.disk, {sample.keys.path("none"), {}, {}}), "No such file"));
    CHECK(has(refusal(sample.disk, with_password("guess")), "this password does not open"));
    std::ofstream(sample.keys.path("hex")) << "000102030405060708090a0b0c0d0e0f\n";
    CHECK(has(refusal(sample.disk, {sample.keys.path("hex"), {}, {}}),
              "is not a valid key file: line 1 of the key does not have sixteen letters"));
}

TEST_CASE("what was to be encrypted is never written plain") {
    Encrypted sample;
    const Repository plain = Repository::open_or_create(sample.disk, "/plain", {}, {});
    CHECK_FALSE(has(sample.disk.content("/plain/repository.json"), "encryption"));
    const Error error =
        error_of([&] { Repository::open_or_create(sample.disk, "/plain", {}, sample.key); });
    CHECK(has(error.what(), "/plain is not encrypted, although a key was given"));
    CHECK(has(error.hint(), "copy --to"));
    // Reading has to be asked for, and that does not allow writing.
    CHECK_THROWS_AS(Repository::open(sample.disk, "/plain", sample.key), Error);
    auto allowing = sample.key;
    allowing.allow_unencrypted = true;
    CHECK_NOTHROW(Repository::open(sample.disk, "/plain", allowing));
    CHECK_THROWS_AS(Repository::open_or_create(sample.disk, "/plain", {}, allowing), Error);

    CHECK_THROWS_AS(
        Repository::open_or_create(sample.disk, "/new", {}, {sample.keys.path("none"), {}, {}}),
        Error);
    CHECK_FALSE(sample.disk.status("/new"));
}

TEST_CASE("no stored file tells a name or a content") {
    Encrypted sample;
    write_sample(sample.repository, sample_time() + std::chrono::hours(1));
    for (const Path& path : sample.disk.files()) {
        CAPTURE(path);
        const std::string& content = sample.disk.content(path);
        for (const char* word : {"rabbit@here", "rabbitmq.conf", "listeners", "snapshot",
                                 "rabbit_durable_queue", "the reason", "RHBPACK"}) {
            CHECK_FALSE(has(content, word));
        }
        CHECK_FALSE(has(content, sample_bytes(300).substr(0, 12)));
    }
}

TEST_CASE("every changed byte is found, with a key and without") {
    Encrypted sample;
    REQUIRE(all_is_whole(sample));
    REQUIRE(stored_is_whole(sample));
    for (const Path& path : sample.disk.files()) {
        std::string& content = sample.disk.content(path);
        for (std::size_t at = sampling::offset(11); at < content.size();
             at += sampling::stride(11)) {
            const char old = content[at];
            content[at] = static_cast<char>(static_cast<unsigned char>(old) ^ (1U << (at % 8)));
            const bool found = !all_is_whole(sample);
            const bool found_without = !stored_is_whole(sample);
            content[at] = old;
            if (!found || !found_without) {
                CAPTURE(path, at, found);
                // Without a key nobody opens the repository, and reads what it says of itself.
                REQUIRE((found && path.filename() == "repository.json"));
            }
        }
    }
}

TEST_CASE("zeros, an empty file and bytes behind the end are found without a key") {
    Encrypted sample;
    for (const Path& path : sample.disk.files()) {
        if (const Path folder = path.parent_path().filename();
            folder == "packs" || folder == "manifests") {
            CAPTURE(path);
            std::string& content = sample.disk.content(path);
            const std::string whole = content;
            for (const auto& damaged : {std::string(whole.size(), '\0'),
                                        std::string(block_size, '\0') + whole, std::string()}) {
                content = damaged;
                CHECK_FALSE(stored_is_whole(sample));
            }
            content = whole + whole;
            CHECK_FALSE(stored_is_whole(sample));
            content = whole;
        }
    }
}

TEST_CASE("keys come and go, and master keys change") {
    Encrypted sample;
    const KeySource second = sample.keys.make("second");
    const KeySource password = with_password("correct horse");
    const std::string later = "20261122T083241.512Z";
    {
        KeyRing ring = sample.ring();
        auto opened = open_ring(ring, "/r", sample.key);
        ring.add(new_key_from(second), opened.masters);
        CHECK_THROWS_AS(ring.add(new_key_from(second), opened.masters), Error);
        ring.write(sample.disk, "/r/keys");
        ring.rotate(opened.masters);
        ring.write(sample.disk, "/r/keys");
        ring.add(new_key_from(password), opened.masters);
        ring.rotate(opened.masters);
        ring.write(sample.disk, "/r/keys");
    }
    // What is written now is read by all of them, and so is what was there.
    write_sample(sample.open(), sample_time() + std::chrono::hours(1));
    for (const KeySource& key : {sample.key, second, password}) {
        const Repository repository = Repository::open(sample.disk, "/r", key);
        CHECK(repository.master_keys()->size() == 3);
        CHECK(read_backup(repository, sample_id) == sample_files());
        CHECK(read_backup(repository, later) == sample_files());
    }
    // One that was opened before knows the old master key, and what is new is no damage to it.
    const Error error = error_of([&] { read_backup(sample.repository, later); });
    CHECK(error.code() == ErrorCode::failed);
    CHECK(has(error.what(), "master key 3"));

    KeyRing ring = sample.ring();
    ring.remove(open_ring(ring, "/r", sample.key).name);
    ring.write(sample.disk, "/r/keys");
    CHECK(has(refusal(sample.disk, sample.key), "does not open"));
    CHECK_NOTHROW(Repository::open(sample.disk, "/r", second));
}

TEST_CASE("a password opens in every encoding and normal form, however it was stored") {
    using namespace std::string_literals;
    // "é ﬁ" and an emoji.
    const std::string emoji = "\xF0\x9F\x90\x87";
    const std::string nfc = "\xC3\xA9 \xEF\xAC\x81" + emoji;
    const std::string nfd = "e\xCC\x81 \xEF\xAC\x81" + emoji;
    const std::string nfkc = "\xC3\xA9 fi" + emoji;
    const std::string nfkd = "e\xCC\x81 fi" + emoji;
    const std::string mark = "\xEF\xBB\xBF";
    const std::string utf16 = "\xFF\xFE\xE9\x00\x20\x00\x01\xFB\x3D\xD8\x07\xDC"s;
    // As earlier versions stored it: the bytes as they were.
    const auto ring_of = [](const std::string& bytes) {
        const PasswordRecipe recipe{random_bytes(16), {2, 1, 1}};
        return KeyRing(OpeningKey{stretch_password(bytes, recipe.salt, recipe.cost), recipe});
    };
    for (const auto& stored : {nfc, nfd, nfkc, nfkd, mark + nfc, mark + nfd, utf16}) {
        const KeyRing ring = ring_of(stored);
        for (const auto& given :
             {nfc, nfd + "\n", mark + nfc + "\r\nmore", mark + nfd, utf16 + "\r\0\n\0"s}) {
            CAPTURE(stored, given);
            CHECK(ring.open_with_password(given));
        }
        CHECK_FALSE(ring.open_with_password("e fi" + emoji));
    }
    for (const auto& given : {nfc, nfd, nfkc, nfkd, mark + nfd, utf16}) {
        CHECK(canonical_password(given) == nfkc);
    }
    // Latin-1, broken UTF-16, a NUL, a mark alone, and marks in no normal order.
    for (const auto& bytes :
         {"caf\xE9"s, "\xFF\xFE\x3D\xD8"s, "\xFF\xFEx"s, "a\0b"s, mark, "a\xCC\x81\xCC\xA3"s}) {
        CAPTURE(bytes);
        CHECK(ring_of(bytes).open_with_password(bytes));
    }
    CHECK(KeyRing(new_password_key(mark + nfd)).open_with_password(nfkc));
    CHECK(is_short_password(mark + "12345678901"));
    CHECK(is_short_password(nfd + nfd));
    CHECK_FALSE(is_short_password("123456789012"));
}

TEST_CASE("variants of a password are tried only on keys from before 1.0.0") {
    const std::string decomposed = "cafe\xCC\x81 au lait";
    const auto unnormalized_ring = [&](std::uint64_t n) {
        const PasswordRecipe recipe{random_bytes(16), {n, 2, 1}};
        return KeyRing(OpeningKey{stretch_password(decomposed, recipe.salt, recipe.cost), recipe});
    };
    CHECK(unnormalized_ring(65536).open_with_password(decomposed));
    CHECK_FALSE(unnormalized_ring(ScryptCost().n).open_with_password(decomposed));
    CHECK(KeyRing(new_password_key(decomposed)).open_with_password(to_utf16_file(decomposed)));
}

TEST_CASE("a master key that somebody without a key has slipped in is refused") {
    Encrypted sample;
    KeyRing ring = sample.ring();
    // Public keys are there for everybody; the master key before is not.
    MasterKeys guessed{{1, Secret::random()}};
    ring.rotate(guessed);
    ring.write(sample.disk, "/r/keys");
    const Error error = error_of([&] { sample.open(); });
    CHECK(error.code() == ErrorCode::damaged);
    CHECK(has(error.what(), "was not created with a key"));
}

TEST_CASE("whenever the power goes while keys change, the key that stays opens the repository") {
    const Keys keys;
    const KeySource staying = keys.make("staying");
    const KeySource other = keys.make("other");
    const std::vector<std::function<void(KeyRing&, MasterKeys&)>> changes{
        [&](KeyRing& ring, MasterKeys& masters) { ring.add(new_key_from(other), masters); },
        [&](KeyRing& ring, MasterKeys& masters) { ring.rotate(masters); },
        [&](KeyRing& ring, MasterKeys&) { ring.remove(ring.keys().back().name); }};
    constexpr unsigned chances = 4;
    unsigned cuts = 0;
    bool struck = true;
    for (std::uint64_t at = 1; struck; ++at) {
        MemoryFileSystem interrupted;
        FaultyFileSystem faulty(interrupted, {.at = at, .error = EIO, .lasting = true});
        bool made = false;
        try {
            write_sample(Repository::open_or_create(faulty, "/r", {}, staying));
            made = true;
            for (const auto& change : changes) {
                KeyRing ring(faulty, "/r/keys");
                auto opened = open_ring(ring, "/r", staying);
                change(ring, opened.masters);
                ring.write(faulty, "/r/keys");
            }
        } catch (const Error&) {
            cuts += chances;
        }
        struck = faulty.struck();
        for (unsigned chance = 0; chance < chances; ++chance) {
            CAPTURE(chance, at);
            MemoryFileSystem disk(interrupted);
            std::mt19937 random(chance);
            chance == 0 ? disk.cut_power() : disk.cut_power(random);
            const Repository repository = Repository::open_or_create(disk, "/r", {}, staying);
            if (made) {
                REQUIRE(read_backup(repository, sample_id) == sample_files());
            }
        }
    }
    CHECK(cuts > 100);
}

TEST_CASE("copies go into encrypted repositories, out of them, and from one to another") {
    Encrypted sample;
    const KeySource other = sample.keys.make("other");
    const auto copy = [&](const Repository& from, const Repository& to) {
        const Lock lock(to.file_system(), to.directory(), "copy");
        BackupCopy(from, to, lock).add(sample_id);
        CHECK(has_copy(from, to, sample_id));
        CHECK(read_backup(to, sample_id) == sample_files());
        CHECK(verify_backup(to, sample_id).whole());
    };
    const Repository there =
        Repository::open_or_create(sample.repository.file_system(), "/there", {}, other);
    copy(sample.repository, there);
    const Repository plain = Repository::open_or_create(sample.disk, "/plain", {}, {});
    copy(there, plain);
    CHECK(has(sample.disk.content(plain.manifest_path(sample_id)), "rabbit@here"));
    copy(plain, Repository::open_or_create(sample.disk, "/back", {}, sample.key));
}

TEST_CASE("an archive of an encrypted backup is encrypted, and opened by the same keys") {
    const Keys keys;
    const KeySource key = keys.make("key");
    const harness::TempDir place;
    const Repository repository =
        Repository::open_or_create(posix_file_system(), place / "r", {}, key);
    const std::string id = write_sample(repository);
    const Archive archive(repository, id);
    std::string tar;
    archive.write([&](std::string_view bytes) { tar += bytes; });
    CHECK(tar.size() == archive.bytes());
    CHECK_FALSE(has(tar, "rabbit@here"));
    harness::write_file(place / "it.tar", tar);
    REQUIRE(harness::run("tar", {"-xf", place / "it.tar", "-C", place.path(), "--no-same-owner"})
                .exit_code == 0);
    const Repository unpacked = Repository::open(posix_file_system(), place / archive.name(), key);
    CHECK(verify_backup(unpacked, id).whole());
    CHECK(read_backup(unpacked, id) == sample_files());
    CHECK_THROWS_AS(Repository::open(posix_file_system(), place / archive.name(), {}), NoKey);
}

}  // namespace encryption_cases
