// Search hits: the JSON of the messages that `search` has found.
#pragma once

#include "sidecar/base/json.hpp"
#include "sidecar/transfer/source/message_search.hpp"

namespace hot_backup {

OrderedJson match_json(const FoundMessage& found, const SearchResult& result);

// For the HTTP API, it adds the ranges to highlight and the request that restores the message.
OrderedJson hit_json(const FoundMessage& found, const SearchResult& result,
                     const MessageChoice& choice, const Repository& repository);

// The `restore` commands for exactly these messages, without the options for the repository and the
// node.
std::vector<std::string> restore_commands(const SearchResult& result, const Period& period,
                                          const Repository& repository);

}  // namespace hot_backup
