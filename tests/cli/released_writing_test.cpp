// Every repository in every archive of tests/cli/released is written to, and stays whole.
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/maintenance/verify.hpp"
#include "sidecar/repository/write/backup_writer.hpp"
#include "tests/cli/released.hpp"

#include <catch2/catch.hpp>

#include <set>

namespace released_writing_cases {
namespace {

using namespace hot_backup;
namespace fs = std::filesystem;
using Ids = std::set<std::string>;

std::vector<fs::path> find_files(const fs::path& directory, const std::string& name) {
    std::vector<fs::path> found;
    for (const auto& entry : fs::recursive_directory_iterator(directory)) {
        if (entry.path().filename() == name) {
            found.push_back(entry.path());
        }
    }
    return found;
}

class SampleRepository {
public:
    SampleRepository(const cli_test::Released& archive, fs::path path) : path_(std::move(path)) {
        if (fs::exists(path_ / "keys")) {
            keys_.key_file = find_files(archive / "", "test.key").at(0);
        }
    }

    const fs::path& path() const { return path_; }
    Repository open() const { return Repository::open(posix_file_system(), path_, keys_); }

    harness::CliResult run(std::vector<std::string> arguments, int exit_code = 0) const {
        arguments.insert(arguments.end(), {"--json", "--repository", path_});
        if (keys_.is_given()) {
            arguments.insert(arguments.end(), {"--key-file", keys_.key_file});
        }
        auto result = harness::run_cli(arguments);
        INFO(arguments.front() << ": " << result.output << result.error_output);
        CHECK(result.exit_code == exit_code);
        return result;
    }

    Ids manifests() const {
        const auto ids = open().list_manifests();
        return {ids.begin(), ids.end()};
    }

    Ids corrupt_manifests() const {
        const auto repository = open();
        auto ids = manifests();
        std::erase_if(ids, [&](const auto& id) { return verify_backup(repository, id).whole(); });
        return ids;
    }

    // A backup that stores nothing: it names all the data of an old one, also of a part.
    std::string back_up_upon(const std::string& id) const {
        const auto repository = open();
        const Lock lock(repository.file_system(), path_, "create");
        BackupWriter writer(repository, lock);
        const auto parent = std::make_shared<ParentFiles>(repository.read_manifest(id));
        writer.build_upon(parent);
        for (const ListedFile& file : parent->listed()) {
            if (!file.gone) {
                writer.add_entry(file.entry);
            }
        }
        auto summary = repository.read_manifest(id).summary();
        summary.kind = "full";
        summary.part.reset();
        summary.shared_bytes.reset();
        summary.relocated.reset();
        writer.publish(summary);
        return writer.id();
    }

private:
    fs::path path_;
    KeySource keys_;
};

// A backup that is not a part has the metadata.
std::string newest_with_metadata(const SampleRepository& sample, const Ids& corrupt) {
    const auto repository = sample.open();
    auto ids = repository.list_manifests();
    std::erase_if(ids, [&](const std::string& id) {
        return corrupt.contains(id) || !has_metadata(repository.read_manifest(id).summary());
    });
    return ids.at(ids.size() - 1);
}

void write_to(const cli_test::Released& archive, const SampleRepository& sample) {
    const harness::TempDir place;
    const bool is_damaged = sample.path().filename() == "damaged";
    const auto corrupt = sample.corrupt_manifests();
    REQUIRE(corrupt.size() == (is_damaged ? 1 : 0));
    const auto description = harness::read_file(sample.path() / "repository.json");
    const auto id = sample.open().id();
    auto expected = sample.manifests();

    sample.run({"copy", "--to", place / "copy"}, is_damaged ? 3 : 0);
    const SampleRepository copy(archive, place / "copy");
    CHECK(copy.open().version() == repository_version);
    CHECK(harness::read_file(sample.path() / "repository.json") == description);

    expected.insert(sample.back_up_upon(newest_with_metadata(sample, corrupt)));
    CHECK(sample.open().version() == repository_version);
    CHECK(sample.open().id() == id);
    CHECK(sample.manifests() == expected);
    CHECK(sample.corrupt_manifests() == corrupt);

    sample.run({"prune", "--keep-last", "1"});
    CHECK(std::ranges::includes(corrupt, sample.corrupt_manifests()));

    // What the prune has removed comes back into packs with holes.
    copy.run({"copy", "--to", sample.path()});
    auto whole = sample.manifests();
    for (const auto& manifest : sample.corrupt_manifests()) {
        whole.erase(manifest);
    }
    CHECK(std::ranges::includes(whole, copy.manifests()));
    CHECK(std::ranges::includes(corrupt, sample.corrupt_manifests()));
}

}  // namespace

TEST_CASE("each released repository is copied, backed up to, pruned and copied into") {
    std::size_t count = 0;
    for (const auto& file : fs::directory_iterator(harness::source_path("tests/cli/released"))) {
        if (file.path().extension() != ".xz") {
            continue;
        }
        const std::string name = file.path().stem().stem();
        const cli_test::Released archive(name);
        if (name == "format-4") {
            harness::write_file(archive / "test.key", cli_test::format_4_key);
        }
        for (const auto& description : find_files(archive / "", "repository.json")) {
            CAPTURE(name, description);
            write_to(archive, SampleRepository(archive, description.parent_path()));
            ++count;
        }
    }
    CHECK(count >= 30);
}

TEST_CASE("upgrade-repository upgrades a released repository once") {
    const cli_test::Released archive(
        GENERATE(as<std::string>(), "1edb369", "format-3", "format-4"));
    harness::write_file(archive / "test.key", cli_test::format_4_key);
    const SampleRepository sample(archive, archive.path());
    const auto manifests = sample.manifests();
    const auto first = sample.run({"upgrade-repository"}).line("summary");
    CHECK(first.at("version") == 5);
    CHECK(first.at("upgraded") == true);
    const auto second = sample.run({"upgrade-repository", "--force"}).line("summary");
    CHECK(second.at("version") == 5);
    CHECK(second.at("upgraded") == false);
    CHECK(sample.manifests() == manifests);
    sample.run({"verify", "--all"});
}

}  // namespace released_writing_cases
