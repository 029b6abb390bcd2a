// What a program remembers of a list of backups, to be told later what has changed: docs/json.md,
// "list --unless".
//
// Whatever changes the list makes a name in one of three directories, or takes one away. Their
// times advance in steps, so a change may still come that leaves the time of one just made. A step
// of milliseconds is waited for. While one of a second lasts, no two stamps are the same.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <optional>
#include <set>
#include <string>

namespace hot_backup {

class ListEtag {
public:
    // Of the list as it is now.
    explicit ListEtag(const Repository& repository);

    const std::string& text() const noexcept { return text_; }
    // The backups and parts that came or were marked since the stamp `known` was printed, and maybe
    // some more. Nothing when that cannot be told: all of the list may have changed.
    std::optional<std::set<std::string>> changed_since(const std::string& known) const;

private:
    const Repository& repository_;
    std::string protected_;  // a digest of the names of these marks: taken away, one leaves no file
    std::string text_;
};

}  // namespace hot_backup
