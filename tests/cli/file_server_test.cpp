// Repositories and restore targets on dedicated disks and network shares.
#include "tests/cli/samples.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/process.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/temp_dir.hpp"

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <catch2/catch.hpp>

#include <future>

namespace file_server_cases {

using namespace hot_backup;
using namespace cli_test;
using harness::run_cli;
namespace fs = std::filesystem;

namespace {

void add_server_entries(const fs::path& directory) {
    for (const char* name : {"lost+found", ".snapshot", "@eaDir", "#recycle"}) {
        fs::create_directories(directory / name);
    }
    for (const char* name : {".DS_Store", ".nfs00000000012a00000001", "._x.0001.pack"}) {
        harness::write_file(directory / name, "not ours");
    }
}

// From now on chmod and chown fail with EPERM in this thread, and in the processes that it starts.
bool refuse_attributes() {
    std::vector<sock_filter> filter{{BPF_LD | BPF_W | BPF_ABS, 0, 0, offsetof(seccomp_data, nr)}};
    std::vector<unsigned> calls{SYS_fchmod, SYS_fchmodat, SYS_fchown, SYS_fchownat};
#ifdef SYS_chmod
    calls.insert(calls.end(), {SYS_chmod, SYS_lchown});
#endif
    for (const unsigned call : calls) {
        filter.push_back({BPF_JMP | BPF_JEQ | BPF_K, 0, 1, call});
        filter.push_back({BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM});
    }
    filter.push_back({BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW});
    const sock_fprog program{static_cast<unsigned short>(filter.size()), filter.data()};
    return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
           ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

}  // namespace

TEST_CASE("a file server's entries in a repository are ignored, and kept") {
    const harness::TempDir files;
    const auto repository = files / "r";
    const auto copies = files / "copies";
    const std::string key = files / "key";
    add_server_entries(repository);
    add_server_entries(copies);
    make_backup(repository);
    REQUIRE(run_cli({"copy", "-r", repository, "--to", copies}).exit_code == 0);
    const auto encrypted = files / "encrypted";
    REQUIRE(run_cli({"key", "create", "-r", encrypted, "--key-file", key}).exit_code == 0);
    REQUIRE(
        run_cli({"copy", "-r", repository, "--to", encrypted, "--to-key-file", key}).exit_code ==
        0);
    for (const char* directory : {"manifests", "packs", "marks", "keys"}) {
        add_server_entries(encrypted / directory);
    }
    CHECK(run_cli({"verify", "--json", "-r", encrypted}).line("summary")["whole"] == true);
    for (std::vector<std::string> command :
         std::vector<std::vector<std::string>>{{"verify", "--all"},
                                               {"archive", "--output", files / "it.tar"},
                                               {"delete", "latest"}}) {
        CAPTURE(command);
        command.insert(command.end(), {"-r", encrypted, "--key-file", key});
        CHECK(run_cli(command).exit_code == 0);
    }
    CHECK(fs::exists(encrypted / "packs" / "._x.0001.pack"));
}

TEST_CASE("a share that refuses chmod and chown takes backups and restores") {
    const harness::TempDir files;
    make_backup(files / "r");
    auto on_share = std::async(std::launch::async, [&] {
        if (!refuse_attributes() || ::chmod((files / "r").c_str(), 0700) == 0) {
            return std::vector<int>();
        }
        return std::vector{
            run_cli({"copy", "-r", files / "r", "--to", files / "share"}).exit_code,
            run_cli({"verify", "-r", files / "share"}).exit_code,
            run_cli({"restore", "-r", files / "share", "--target-dir", files / "node"}).exit_code};
    });
    CHECK(on_share.get() == std::vector{0, 0, 0});
    CHECK(read_file(files / "node" / "0.rdq") == "messages");
}

TEST_CASE("a new repository on a share that ignores modes needs a key or --unencrypted") {
    const harness::TempDir files;
    make_backup(files / "r");
    const auto share = files / "share";
    const auto server = files / "server";
    fs::create_directory(share);
    fs::create_directory(server);
    // The mount and its process end with the namespaces.
    const auto on_share = [&](const std::string& arguments) {
        const auto script =
            R"(bindfs --no-allow-other --perms=a+rX --chmod-ignore "$1/server" "$1/share" && )"
            R"(cd "$1" && "$0" )" +
            arguments;
        return harness::Process("unshare", {"--map-root-user", "--mount", "--pid", "--kill-child",
                                            "sh", "-c", script, harness::cli_path(), files.path()})
            .wait();
    };
    if (const auto mounted = on_share("--version"); mounted.exit_code != 0) {
        harness::skip("bindfs cannot mount: " + mounted.error_output);
    }
    const auto refused = on_share("copy -r r --to share/plain");
    CHECK(refused.exit_code == 2);
    CHECK_THAT(refused.error_output, Catch::Contains("ignores file modes") &&
                                         Catch::Contains("--to-key-file") &&
                                         Catch::Contains("--unencrypted"));
    CHECK(fs::is_empty(server));

    CHECK(on_share("copy -r r --to share/plain --unencrypted").exit_code == 0);
    CHECK(on_share("copy -r r --to share/plain").exit_code == 0);
    REQUIRE(on_share("key generate --key-file key").exit_code == 0);
    CHECK(on_share("copy -r r --to share/encrypted --to-key-file key").exit_code == 0);
    CHECK(fs::exists(server / "encrypted" / "keys"));
    CHECK(on_share("copy -r r --to private").exit_code == 0);
}

TEST_CASE("a restore does not move a mounted disk aside") {
    const harness::TempDir files;
    make_backup(files / "r");
    const auto target = files / "old node";
    fs::create_directories(target / "quorum");
    const auto result =
        harness::Process(
            "unshare",
            {"--map-root-user", "--mount", "sh", "-c",
             R"(mount -t tmpfs disk "$2/quorum" && exec "$0" restore -r "$1" --target-dir "$2" --force)",
             harness::cli_path(), files / "r", target})
            .wait();
    CHECK_THAT(result.error_output, Catch::Contains("old node/quorum is a mount point"));
    CHECK(result.exit_code == 2);
}

}  // namespace file_server_cases
