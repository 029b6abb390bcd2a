#include "sidecar/broker/shell_variables.hpp"

#include "sidecar/base/environment.hpp"

#include <algorithm>
#include <cctype>

namespace hot_backup {
namespace {

// Linux passes no longer variable to a program. Repeated references would grow exponentially.
constexpr std::size_t longest_shell_word = std::size_t{128} << 10;

enum class ShellReferences { expand, keep };

class AssignmentScanner {
public:
    AssignmentScanner(std::string_view script, ShellReferences references)
        : rest_(script), references_(references) {}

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
            word.resize(std::min(word.size(), longest_shell_word));
            if (skip("\\")) {
                word += skip("\n") ? "" : take(1);
            } else if (skip("\"")) {
                in_quotes = !in_quotes;
            } else if (references_ == ShellReferences::expand && skip("$")) {
                word += take_reference();
            } else if (!in_quotes && skip("'")) {
                word += take_through('\'');
            } else if (const auto next = take(1);
                       in_quotes || next.find_first_of(" \t\r\n;&|") != 0) {
                word += next;
            } else {
                break;
            }
        }
        return word;
    }

    std::string_view rest_;
    ShellReferences references_;
    std::map<std::string, std::string> variables_;
};

}  // namespace

std::map<std::string, std::string> shell_variables(std::string_view script) {
    return AssignmentScanner(script, ShellReferences::expand).scan();
}

std::string assigned(std::string_view script, const std::string& variable) {
    auto variables = AssignmentScanner(script, ShellReferences::keep).scan();
    const auto& prefixed = variables["RABBITMQ_" + variable];
    return prefixed.empty() ? variables[variable] : prefixed;
}

}  // namespace hot_backup
