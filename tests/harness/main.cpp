// The main function of every C++ suite. It prints the result of each case for tests/summary.sh,
// and fails a case that ends without an assertion.
#include "tests/harness/skip.hpp"

#define CATCH_CONFIG_RUNNER
#include <catch2/catch.hpp>

#include <iostream>
#include <map>
#include <optional>

namespace harness {
namespace {

// SKIP_RETURN_CODE in tests/watched_test.cmake.
constexpr int all_cases_skipped = 77;

struct CaseCounts {
    int passed = 0;
    int failed = 0;
    int skipped = 0;
};

CaseCounts counts;
std::optional<std::string> skip_reason;
// The current case's optional parts, each with the reason why it was skipped, if it was.
std::map<std::string, std::optional<std::string>> parts;

class CaseResults : public Catch::TestEventListenerBase {
public:
    using Catch::TestEventListenerBase::TestEventListenerBase;

    void testCaseEnded(const Catch::TestCaseStats& stats) override {
        const Catch::Counts& assertions = stats.totals.assertions;
#if CATCH_VERSION_MAJOR >= 3
        const std::string& name = stats.testInfo->name;
#else
        const std::string& name = stats.testInfo.name;
#endif
        if (assertions.failed > 0) {
            ++counts.failed;
            std::cout << "[case failed] " << name << std::endl;
        } else if (skip_reason) {
            ++counts.skipped;
            std::cout << "[case skipped] " << name << '\t' << *skip_reason << std::endl;
        } else if (assertions.total() == 0) {
            ++counts.failed;
            std::cout << "FAILED: no assertion ran. Assert something, or call skip(reason).\n"
                      << "[case failed] " << name << std::endl;
        } else {
            ++counts.passed;
            std::cout << "[case passed] " << name << std::endl;
        }
        for (const auto& [part, reason] : parts) {
            std::cout << (reason ? "[part skipped] " : "[part ran] ") << name << ": " << part
                      << (reason ? '\t' + *reason : "") << std::endl;
        }
        parts.clear();
        skip_reason.reset();
        Catch::TestEventListenerBase::testCaseEnded(stats);
    }
};

CATCH_REGISTER_LISTENER(CaseResults)

}  // namespace

void skip(const std::string& reason) {
    skip_reason = reason;
    // Catch2 2 cannot skip. This exception ends a case without recording a failure.
    throw Catch::TestFailureException();
}

bool can_check(const std::string& part, bool is_possible, const std::string& reason) {
    parts[part] = is_possible ? std::nullopt : std::optional(reason);
    return is_possible;
}

}  // namespace harness

int main(int argc, char** argv) {
    using harness::counts;
    // Catch2 returns the number of failed assertions, which may happen to be 77.
    if (Catch::Session().run(argc, argv) != 0 || counts.failed > 0) {
        return 1;
    }
    return counts.skipped > 0 && counts.passed == 0 ? harness::all_cases_skipped : 0;
}
