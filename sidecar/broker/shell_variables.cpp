#include "sidecar/broker/shell_variables.hpp"

#include "sidecar/base/environment.hpp"

#include <algorithm>
#include <cctype>

namespace hot_backup {
namespace {

class AssignmentScanner {
public:
    explicit AssignmentScanner(std::string_view script) : rest_(script) {}

    std::map<std::string, std::string> scan() {
        while (!rest_.empty()) {
            if (skip("#")) {
                take_through('\n');
            } else if (const auto name = take_name(); !name.empty() && skip("=")) {
                auto value = take_word();
                variables_[name] = std::move(value);
            } else {
                take_word();
            }
        }
        return variables_;
    }

private:
    std::string take(std::size_t count) {
        std::string taken(rest_.substr(0, count));
        rest_.remove_prefix(taken.size());
        return taken;
    }

    bool skip(std::string_view prefix) {
        return rest_.starts_with(prefix) && !take(prefix.size()).empty();
    }

    // Consumes the delimiter, but does not return it.
    std::string take_through(char delimiter) {
        auto taken = take(rest_.find(delimiter));
        take(1);
        return taken;
    }

    std::string take_name() {
        const auto end = std::ranges::find_if(
            rest_, [](unsigned char letter) { return std::isalnum(letter) == 0 && letter != '_'; });
        return take(static_cast<std::size_t>(end - rest_.begin()));
    }

    // After the dollar sign.
    std::string take_reference() {
        const bool in_braces = skip("{");
        const auto name = take_name();
        if (name.empty()) {
            return "$";
        }
        const auto known = variables_.find(name);
        const auto value = known != variables_.end() ? known->second
                                                     : environment_value(name.c_str()).value_or("");
        const auto modifier = in_braces ? take_through('}') : "";
        return value.empty() && modifier.starts_with(":-") ? modifier.substr(2) : value;
    }

    // Also consumes the separator after the word.
    std::string take_word() {
        std::string word;
        for (bool in_quotes = false; !rest_.empty();) {
            if (skip("\\")) {
                word += skip("\n") ? "" : take(1);
            } else if (skip("\"")) {
                in_quotes = !in_quotes;
            } else if (skip("$")) {
                word += take_reference();
            } else if (!in_quotes && skip("'")) {
                word += take_through('\'');
            } else if (const auto next = take(1); in_quotes || next.find_first_of(" \t\r\n;&|") != 0) {
                word += next;
            } else {
                break;
            }
        }
        return word;
    }

    std::string_view rest_;
    std::map<std::string, std::string> variables_;
};

}  // namespace

std::map<std::string, std::string> shell_variables(std::string_view script) {
    return AssignmentScanner(script).scan();
}

}  // namespace hot_backup
