#include "tests/connect/private_machine.hpp"

#include "tests/harness/paths.hpp"
#include "tests/harness/process.hpp"

#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>
#include <catch2/catch.hpp>

#include <array>
#include <cstring>

namespace connect_tests {
namespace {

constexpr std::array resolver_files{"hosts", "nsswitch.conf", "resolv.conf"};

}  // namespace

PrivateMachine::PrivateMachine() {
    REQUIRE(::unshare(CLONE_NEWNS | CLONE_NEWUTS) == 0);
    REQUIRE(::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0);
    REQUIRE(::sethostname(name, std::strlen(name)) == 0);
    harness::write_file(etc_ / "hosts", std::string("127.0.0.1 localhost ") + name + '\n');
    harness::write_file(etc_ / "nsswitch.conf", "hosts: files\n");
    harness::write_file(etc_ / "resolv.conf", std::string("nameserver ") + name_server + '\n');
    for (const std::string file : resolver_files) {
        bind_mount(etc_ / file, "/etc/" + file);
    }
}

PrivateMachine::~PrivateMachine() {
    for (const std::string file : resolver_files) {
        ::umount2(("/etc/" + file).c_str(), MNT_DETACH);
    }
}

void bind_mount(const std::filesystem::path& source, const std::filesystem::path& target) {
    CAPTURE(source, target);
    REQUIRE(::mount(source.c_str(), target.c_str(), nullptr, MS_BIND | MS_REC, nullptr) == 0);
}

std::filesystem::path modules_directory(const std::string& kind) {
    const auto made = harness::run("sh", {harness::source_path("tests/connect/modules.sh"), kind},
                                   {}, std::chrono::minutes(5));
    INFO(made.error_output);
    REQUIRE(made.exit_code == 0);
    return made.output.substr(0, made.output.find('\n'));
}

}  // namespace connect_tests
