// The size of libei's table of descriptors does not depend on the open file limit. libei starts
// once in a process, so each case connects from a child.
#include "erlang_port/libei_setup.hpp"
#include "sidecar/base/error.hpp"
#include "tests/erlang_port/test_node.hpp"

#include <sys/wait.h>
#include <unistd.h>
#include <catch2/catch.hpp>

namespace libei_setup_cases {

using namespace erlang;

namespace {

constexpr int high_descriptor = 600;
constexpr rlim_t high_limit = 1024;

void set_soft_limit(rlim_t descriptors) {
    rlimit limit{};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = descriptors;
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

// Starts libei under `soft_limit`, raises the limit, and connects with a high descriptor.
std::string outcome(rlim_t soft_limit, rlim_t descriptors) {
    static const test_node::Node node({.fake_plugin = false});
    const std::array outcomes{"connected", "rejected", "the limit has changed"};
    const pid_t child = ::fork();
    if (child == 0) {
        set_soft_limit(soft_limit);
        start_libei(descriptors);
        if (static_cast<rlim_t>(::sysconf(_SC_OPEN_MAX)) != soft_limit) {
            ::_exit(2);
        }
        set_soft_limit(high_limit);
        for (int last = 0; last >= 0 && last < high_descriptor;) {
            last = ::dup(STDERR_FILENO);
        }
        try {
            const NodeConnection connection(node.connect());
        } catch (const hot_backup::Error&) {
            ::_exit(1);
        }
        ::_exit(0);
    }
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    REQUIRE(WIFEXITED(status));
    return outcomes.at(static_cast<std::size_t>(WEXITSTATUS(status)));
}

}  // namespace

// A limit of 2^30 needs a setting of the whole machine, so both numbers are smaller here.
TEST_CASE("libei's table does not grow with a high file limit") {
    CHECK(outcome(high_limit, high_descriptor / 2) == "rejected");
    CHECK(outcome(high_limit, high_limit) == "connected");
    // It has a pointer for every 32 descriptors.
    CHECK(libei_descriptors / 32 * sizeof(void*) <= 256 * 1024);
}

TEST_CASE("libei accepts the descriptors of a file limit that is raised later") {
    CHECK(outcome(high_descriptor / 2, libei_descriptors) == "connected");
}

}  // namespace libei_setup_cases
