// Notice: something that the operator should know about a successful backup.
#pragma once

#include <string>

namespace hot_backup {

struct Notice {
    static constexpr const char* general = "general";

    std::string kind;  // the field of Coverage that it explains, or `general`
    bool is_warning = true;
    std::string message;    // in lower case, like an Error's
    std::string hint = {};  // a sentence to act on

    const char* level() const noexcept { return is_warning ? "warning" : "note"; }
    std::string text() const { return hint.empty() ? message : message + ". " + hint; }
};

}  // namespace hot_backup
