// List ETag: a token with which a client later asks what has changed in the list of backups.
// docs/reference/json.md, "list --unless".
//
// Every change of the list adds or removes a name in one of four directories. Their modification
// times have limited granularity, so two close changes can leave the same time. A granularity of
// milliseconds is waited out. With one of a second, no two tokens are equal until it has passed.
#pragma once

#include "sidecar/repository/repository.hpp"

#include <optional>
#include <set>
#include <string>

namespace hot_backup {

class ListEtag {
public:
    // Computes the token of the current list.
    explicit ListEtag(const Repository& repository);

    const std::string& text() const noexcept { return text_; }
    // A superset of the backups and parts that were added or annotated since the token `known`.
    // Nothing if that is unknown, and the whole list may have changed.
    std::optional<std::set<std::string>> changed_since(const std::string& known) const;

private:
    const Repository& repository_;
    std::string protected_;  // a digest of the protections, whose removal leaves no file
    std::string text_;
};

}  // namespace hot_backup
