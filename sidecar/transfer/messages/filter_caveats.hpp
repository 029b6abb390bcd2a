// Filter caveats: counts the messages of a queue that a filter could not decide on, by reason.
#pragma once

#include "sidecar/transfer/messages/content_filter.hpp"

#include <map>

namespace hot_backup {

// Positions in a period are not those of any backup, so they would not help to find a message.
enum class CaveatNumbers { shown, omitted };

class FilterCaveats {
public:
    // Records the verdict's caveat, if it has one, and returns whether the message matches.
    bool record(const FilterVerdict& verdict, std::uint64_t number);
    // Returns one warning for each reason. The warnings contain unescaped names.
    std::vector<std::string> warnings(const QueueName& queue, CaveatNumbers numbers) const;

private:
    struct Affected {
        std::uint64_t messages = 0;
        std::vector<std::string> first_numbers;
    };
    std::map<std::string, Affected> by_caveat_;
};

}  // namespace hot_backup
