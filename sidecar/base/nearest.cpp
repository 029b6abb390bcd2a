#include "sidecar/base/nearest.hpp"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <utility>

namespace hot_backup {
namespace {

// Edit distance: counts deletions, insertions, substitutions and adjacent transpositions.
std::size_t distance(std::string_view from, std::string_view to) {
    std::vector<std::size_t> before(to.size() + 1);
    std::vector<std::size_t> last(to.size() + 1);
    std::vector<std::size_t> row(to.size() + 1);
    std::iota(row.begin(), row.end(), std::size_t{0});
    for (std::size_t i = 1; i <= from.size(); ++i) {
        before = std::exchange(last, row);
        row[0] = i;
        for (std::size_t j = 1; j <= to.size(); ++j) {
            const bool same = from[i - 1] == to[j - 1];
            row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + (same ? 0U : 1U)});
            if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1]) {
                row[j] = std::min(row[j], before[j - 2] + 1);
            }
        }
    }
    return row.back();
}

}  // namespace

std::string nearest(std::string_view word, const std::vector<std::string>& known) {
    std::string found;
    // One slip in three letters.
    auto least = word.size() / 3 + 1;
    for (const auto& candidate : known) {
        // The beginning of a word is meant to be that word.
        const bool begins = word.size() > 3 && candidate.starts_with(word);
        const auto slips = begins ? 1 : distance(word, candidate);
        if (slips < least) {
            least = slips;
            found = candidate;
        }
    }
    return found;
}

}  // namespace hot_backup
