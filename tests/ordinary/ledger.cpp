#include "tests/ordinary/ledger.hpp"

#include <cstdlib>
#include <utility>

namespace ordinary {
namespace {

// Such as " 3-7 9".
std::string ranges_of(const std::set<std::size_t>& numbers) {
    constexpr std::size_t longest_text = 120;
    std::string text;
    for (const auto number : numbers) {
        if (!numbers.contains(number - 1)) {
            if (text.size() > longest_text) {
                return text + " ... " + std::to_string(*numbers.rbegin());
            }
            text += ' ' + std::to_string(number);
        } else if (!numbers.contains(number + 1)) {
            text += '-' + std::to_string(number);
        }
    }
    return text;
}

}  // namespace

std::string Ledger::publish(bool is_transient, std::size_t padding) {
    const auto number = messages_.size();
    messages_.push_back({.padding = padding, .is_transient = is_transient});
    outstanding_.insert(number);
    return body_of(number);
}

void Ledger::process(const std::string& body) {
    const auto number = number_of(body);
    if (number >= messages_.size() || body != body_of(number)) {
        discrepancies_["foreign or corrupt"].insert(number);
    } else if (messages_[number].is_dropped) {
        discrepancies_["back after a restart had dropped them"].insert(number);
    } else if (outstanding_.erase(number) == 0) {
        discrepancies_["processed again"].insert(number);
    }
}

void Ledger::drop_transient() {
    for (const auto number : outstanding_) {
        messages_[number].is_dropped = messages_[number].is_transient;
    }
    std::erase_if(outstanding_, [&](std::size_t number) { return messages_[number].is_dropped; });
}

std::size_t Ledger::number_of(const std::string& body) {
    return std::strtoul(body.c_str(), nullptr, 10);
}

Fingerprint Ledger::fingerprint_of(const std::string& body) {
    return {number_of(body), std::hash<std::string>()(body)};
}

Fingerprints Ledger::outstanding_messages() const {
    Fingerprints all;
    for (const auto number : outstanding_) {
        all.insert(fingerprint_of(body_of(number)));
    }
    return all;
}

std::string Ledger::audit() {
    for (const auto number : std::exchange(outstanding_, {})) {
        const auto* kind = messages_[number].is_transient ? "lost, transient" : "lost, persistent";
        discrepancies_[kind].insert(number);
    }
    std::string text;
    for (const auto& [kind, numbers] : std::exchange(discrepancies_, {})) {
        text += queue_ + ": " + std::to_string(numbers.size()) + ' ' + kind + ':' +
                ranges_of(numbers) + '\n';
    }
    return text;
}

std::string Ledger::body_of(std::size_t number) const {
    const auto letter = static_cast<char>('a' + number % 26);
    return std::to_string(number) + " of " + queue_ + ' ' +
           std::string(messages_[number].padding, letter);
}

}  // namespace ordinary
