#include "tests/transfer/queue_listing.hpp"

#include <algorithm>
#include <set>

namespace transfer_tests {

ListedMessage listed_message(nlohmann::json message) {
    const std::string state = message.value("state", "");
    for (const char* key : {"number", "state", "received", "stored"}) {
        message.erase(key);
    }
    return {state, message.dump()};
}

std::string first_difference(const QueueListing& from_files, const QueueListing& from_boot) {
    std::vector<std::string_view> ready;
    std::multiset<std::string_view> returned;
    for (const auto& [state, text] : from_files) {
        if (state.empty()) {
            ready.push_back(text);
        } else if (state != "dead_letter") {
            returned.insert(text);
        }
    }
    std::vector<std::string_view> served;
    for (const auto& message : from_boot) {
        if (const auto found = returned.find(message.text); found != returned.end()) {
            returned.erase(found);
        } else {
            served.push_back(message.text);
        }
    }
    if (ready != served) {
        const auto [in_files, in_boot] = std::ranges::mismatch(ready, served);
        return "of " + std::to_string(ready.size()) + " ready in the files and " +
               std::to_string(served.size()) + " in the boot, " +
               std::to_string(in_files - ready.begin()) + " are equal; then the files have " +
               std::string(in_files == ready.end() ? "nothing" : *in_files) + " and the boot " +
               std::string(in_boot == served.end() ? "nothing" : *in_boot);
    }
    return returned.empty() ? "" : "held but not served: " + std::string(*returned.begin());
}

}  // namespace transfer_tests
