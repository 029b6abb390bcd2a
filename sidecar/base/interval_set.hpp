// Interval set: a set of integers that are mostly consecutive.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>

namespace hot_backup {

class IntervalSet {
public:
    IntervalSet() = default;
    IntervalSet(std::uint64_t first, std::uint64_t last) : last_by_first_{{first, last}} {}

    bool contains(std::uint64_t number) const {
        const auto next = last_by_first_.upper_bound(number);
        return next != last_by_first_.begin() && number <= std::prev(next)->second;
    }

    void insert(std::uint64_t number) {
        const auto next = last_by_first_.upper_bound(number);
        if (next == last_by_first_.begin() || number > std::prev(next)->second + 1) {
            last_by_first_.emplace_hint(next, number, number);
        } else if (number > std::prev(next)->second) {
            std::prev(next)->second = number;
        }
    }

private:
    std::map<std::uint64_t, std::uint64_t> last_by_first_;
};

}  // namespace hot_backup
