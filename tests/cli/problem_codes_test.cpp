// The codes of the verdict, and which of them can be accepted.
#include "sidecar/diagnostics/problem_codes.hpp"
#include "tests/harness/paths.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <sstream>

namespace problem_codes_cases {
namespace {

using namespace hot_backup;
using Texts = std::vector<std::string>;

Texts split_at(const std::string& text, char separator) {
    Texts pieces;
    std::istringstream stream(text);
    for (std::string piece; std::getline(stream, piece, separator);) {
        pieces.push_back(piece);
    }
    return pieces;
}

// "CODE ACCEPTANCE" for each code in the table.
Texts documented_codes() {
    const auto manual = harness::read_file(harness::source_path("docs/reference/status.md"));
    const auto begin = manual.find("| `", manual.find("### Codes"));
    Texts codes;
    for (const auto& row :
         split_at(manual.substr(begin, manual.find("\n\n", begin) - begin), '\n')) {
        const auto cells = split_at(row, '|');
        auto acceptance = cells.at(3).substr(1, cells.at(3).size() - 2);
        std::ranges::replace(acceptance, ' ', '_');
        const auto quoted = split_at(cells.at(1), '`');
        for (std::size_t index = 1; index < quoted.size(); index += 2) {
            codes.push_back(quoted[index] + ' ' + acceptance);
        }
    }
    return codes;
}

// A code is the last member of a CheckResult, as in `"Fix it.", "no_copy"}`.
Texts codes_in_source(const std::string& source) {
    Texts codes;
    for (auto end = source.find("\"}"); end != source.npos; end = source.find("\"}", end + 1)) {
        const auto quote = source.find_last_not_of("abcdefghijklmnopqrstuvwxyz_", end - 1);
        auto word = source.substr(quote + 1, end - quote - 1);
        if (source[quote] == '"' && word.find('_', 1) != word.npos) {
            codes.push_back(std::move(word));
        }
    }
    return codes;
}

}  // namespace

TEST_CASE("the manual lists exactly the program's codes") {
    Texts known;
    for (const auto& [code, acceptance] : problem_codes()) {
        known.push_back(code + ' ' + name_of(acceptance));
    }
    CHECK_THAT(documented_codes(), Catch::UnorderedEquals(known));
}

TEST_CASE("the rules use only listed codes") {
    std::size_t found = 0;
    for (const auto& file :
         std::filesystem::directory_iterator(harness::source_path("sidecar/diagnostics"))) {
        const auto source = harness::read_file(file.path());
        if (source.find("CheckResult::warning,") == source.npos) {
            continue;
        }
        for (const auto& code : codes_in_source(source)) {
            CAPTURE(file.path(), code);
            CHECK(problem_codes().contains(code));
            ++found;
        }
    }
    CHECK(found > 30);
}

TEST_CASE("a failure or a missing backup cannot be accepted") {
    const auto is_accepted = [](CheckResult::Status status, const std::string& code) {
        CheckResult result{status, "message", "Fix.", code};
        result.accept("undo_log", "space_low,no_backup,undo_log_problem");
        return result.is_accepted;
    };
    CHECK(is_accepted(CheckResult::warning, "space_low"));
    CHECK(is_accepted(CheckResult::warning, ""));
    CHECK_FALSE(is_accepted(CheckResult::failed, "space_low"));
    CHECK_FALSE(is_accepted(CheckResult::warning, "no_backup"));
    CHECK_FALSE(is_accepted(CheckResult::warning, "no_drill"));
}

TEST_CASE("an accepted code without effect gets a warning") {
    const auto accepted = classify_accepted_codes("no_copy,copy_failing,no_dril,backup_bad");
    CHECK(accepted.outages == Texts{"copy_failing"});
    CHECK(accepted.warnings ==
          Texts{"accepted_warnings has the code backup_bad, which cannot be accepted",
                "accepted_warnings has the unknown code no_dril; did you mean no_drill?"});
}

}  // namespace problem_codes_cases
