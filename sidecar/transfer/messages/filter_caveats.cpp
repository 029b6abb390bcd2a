#include "sidecar/transfer/messages/filter_caveats.hpp"

#include "sidecar/base/plural.hpp"
#include "sidecar/base/text.hpp"

namespace hot_backup {

bool FilterCaveats::record(const FilterVerdict& verdict, std::uint64_t number) {
    // A caveat may quote a publisher's label, so each message could have its own.
    constexpr std::size_t max_reasons = 10;
    constexpr std::size_t max_numbers = 5;
    if (!verdict.caveat.empty()) {
        const bool fits = by_caveat_.size() < max_reasons || by_caveat_.contains(verdict.caveat);
        auto& affected =
            by_caveat_[fits ? verdict.caveat : "may be filtered incorrectly for other reasons"];
        if (++affected.messages <= max_numbers) {
            affected.first_numbers.push_back(std::to_string(number));
        }
    }
    return verdict.matches;
}

std::vector<std::string> FilterCaveats::warnings(const QueueName& queue,
                                                 CaveatNumbers numbers) const {
    std::vector<std::string> texts;
    for (const auto& [caveat, affected] : by_caveat_) {
        auto text = describe(queue) + ": " + plural(affected.messages, "message", "messages");
        if (numbers == CaveatNumbers::shown) {
            text += affected.messages == 1 ? " (number " : " (numbers ";
            text += joined(affected.first_numbers, ", ");
            text += affected.messages > affected.first_numbers.size() ? ", ...)" : ")";
        }
        texts.push_back(text.append(" ").append(caveat));
    }
    return texts;
}

}  // namespace hot_backup
