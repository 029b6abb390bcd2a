// Queue listing: a queue's messages in a form that its files and a booted broker both give.
#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <vector>

namespace transfer_tests {

struct ListedMessage {
    std::string state;  // empty: ready
    std::string text;
    bool operator==(const ListedMessage&) const = default;
};
using QueueListing = std::vector<ListedMessage>;

// Of an object that `messages` prints.
ListedMessage listed_message(nlohmann::json message);

// Empty if they agree. A boot serves no dead letters, and puts held and delayed messages where it
// returns them.
std::string first_difference(const QueueListing& from_files, const QueueListing& from_boot);

}  // namespace transfer_tests
