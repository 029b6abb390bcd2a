#include "sidecar/backup/configuration_secrets.hpp"

#include "sidecar/base/pattern.hpp"
#include "sidecar/base/secrets.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/restore/startup_paths.hpp"

#include <algorithm>
#include <cctype>
#include <optional>

namespace hot_backup {
namespace {

constexpr std::string_view omission_suffix = "_OMITTED_FROM_BACKUP";
constexpr std::string_view blank_characters = " \t\r\n";

bool is_shell_script(std::string_view file) {
    return file == "rabbitmq-env.conf";
}

bool is_one_of(char character, std::string_view characters) {
    return characters.contains(character);
}

std::string_view text_at(std::string_view text, TextSpan span) {
    return text.substr(span.begin, span.end - span.begin);
}

std::size_t skip_over(std::string_view text, std::size_t at, std::string_view characters) {
    return std::min(text.find_first_not_of(characters, at), text.size());
}

std::size_t end_of_line(std::string_view text, std::size_t at) {
    return std::min(text.find('\n', at), text.size());
}

// The offset after the quote that closes the one at `at`.
std::size_t end_of_quoted(std::string_view text, std::size_t at) {
    const char quote = text[at];
    for (++at; at < text.size() && text[at] != quote; ++at) {
        at += text[at] == '\\' ? 1U : 0U;
    }
    return std::min(at + 1, text.size());
}

// Every word that could be the name of a setting, a variable or a flag.
std::vector<TextSpan> possible_names(std::string_view text) {
    std::vector<TextSpan> names;
    for (std::size_t at = 0; at < text.size(); ++at) {
        if (std::isalnum(static_cast<unsigned char>(text[at])) == 0 &&
            !is_one_of(text[at], "_.-")) {
            continue;
        }
        if (names.empty() || names.back().end != at) {
            names.push_back({at, at});
        }
        ++names.back().end;
    }
    return names;
}

// `$(VARIABLE)` and `$(<FILE)`.
bool is_conf_reference(std::string_view value) {
    thread_local const Pattern reference(R"(^\$\((\w+|<[^()]+)\)\s*\z)", {});
    return reference.matches(value);
}

// `name = value` in rabbitmq.conf. Three quotes enclose a value of several lines.
std::optional<TextSpan> conf_value(std::string_view text, TextSpan name) {
    const auto equals = skip_over(text, name.end, " \t");
    const bool is_in_query = name.begin > 0 && is_one_of(text[name.begin - 1], "?&");
    if (is_in_query || !text.substr(equals).starts_with('=') ||
        text.substr(equals).starts_with("=> ")) {
        return {};
    }
    const auto begin = skip_over(text, equals + 1, " \t");
    const auto first = skip_over(text, begin, blank_characters);
    const auto last = text.substr(first).starts_with("'''") ? text.find("'''", first + 3) : begin;
    const TextSpan value{begin, end_of_line(text, last)};
    return is_conf_reference(text_at(text, value)) ? std::nullopt : std::optional(value);
}

// The offset of the first of `ends` that is outside all brackets, strings and comments.
std::size_t end_of_term(std::string_view text, std::size_t at, std::string_view ends) {
    for (std::size_t depth = 0; at < text.size();) {
        const char character = text[at];
        if (depth == 0 && is_one_of(character, ends)) {
            return at;
        }
        if (is_one_of(character, "\"'")) {
            at = end_of_quoted(text, at);
        } else if (character == '%') {
            at = end_of_line(text, at);
        } else {
            depth += is_one_of(character, "{[") || text.substr(at).starts_with("<<") ? 1U : 0U;
            const bool closes = is_one_of(character, "}]") || text.substr(at).starts_with(">>");
            depth -= closes && depth > 0 ? 1 : 0;
            at += character == '$' ? 2 : 1;
        }
    }
    return text.size();
}

// `{name, Value}` or `name => Value`. The name may be an atom, a string or a binary.
std::optional<TextSpan> term_value(std::string_view text, TextSpan name) {
    const auto before = text.substr(0, name.begin).find_last_not_of(" \t\r\n<\"'");
    const auto after = skip_over(text, name.end, " \t\r\n>\"'");
    const bool is_in_map = text.substr(after).starts_with("=>");
    const bool is_in_tuple = before != std::string_view::npos && text[before] == '{' &&
                             text.substr(after).starts_with(',');
    if (!is_in_map && !is_in_tuple) {
        return {};
    }
    const auto begin = skip_over(text, after + (is_in_map ? 2 : 1), blank_characters);
    return TextSpan{begin, end_of_term(text, begin, is_in_map ? ",}" : "}")};
}

// Finds the values in a shell script, where quoting decides where they end.
class ShellValues {
public:
    explicit ShellValues(std::string_view text) : text_(text) {
        std::string open;  // the quotes and brackets that are open, the innermost last
        for (std::size_t at = 0; at < text.size(); ++at) {
            contexts_ += open.empty() ? plain : open.front();
            const char inner = open.empty() ? plain : open.back();
            if (text[at] == closer_of(inner)) {
                open.pop_back();
            } else if (inner == '\'' || inner == comment) {
                continue;
            } else if (text[at] == '\\') {
                contexts_ += open.empty() ? escaped : open.front();
                ++at;
            } else if (opens(at, inner)) {
                open += text[at];
            }
        }
        contexts_.resize(text.size());
        contexts_ += plain;
    }

    // `NAME=VALUE`, or a flag and its argument among the arguments of Erlang.
    std::optional<TextSpan> value_of(TextSpan name) const {
        const auto begin = start_of_value(name);
        if (!begin) {
            return {};
        }
        TextSpan value{*begin, end_of_value(*begin)};
        // `-setcookie NODE COOKIE`
        const auto next = skip_over(text_, value.end, " \t");
        if (text_at(text_, name) == "-setcookie" && next > value.end && next < text_.size() &&
            text_at(text_, value).contains('@') && !is_one_of(text_[next], "-+\"'\n")) {
            value.end = end_of_value(next);
        }
        thread_local const Pattern no_literal(
            R"(^[\\"']*(\$\w+|\$\{\w+\}|\$\((cat\s|<)[^()|;]+\))?[\\"']*\z)", {});
        const auto written = text_at(text_, value);
        const bool is_literal_dollar = written.starts_with("'$") || contexts_[*begin] == '\'';
        const bool is_reference = no_literal.matches(written) && !is_literal_dollar;
        return is_reference ? std::nullopt : std::optional(value);
    }

    // The quotes that a replacement of `value` must end with, to keep the script balanced.
    std::string quotes_after(TextSpan value) const {
        const char first = contexts_[value.begin];
        const char last = contexts_[value.end];
        std::string quotes;
        for (const char context : {first, last}) {
            if (first != last && is_one_of(context, "\"'")) {
                quotes += context;
            }
        }
        return quotes;
    }

private:
    static constexpr char plain = ' ';
    static constexpr char comment = '#';
    static constexpr char escaped = '\\';

    static std::optional<char> closer_of(char opener) {
        switch (opener) {
            case plain:
                return {};
            case comment:
                return '\n';
            case '(':
                return ')';
            case '{':
                return '}';
            default:
                return opener;
        }
    }

    bool opens(std::size_t at, char inner) const {
        const char previous = at == 0 ? '\n' : text_[at - 1];
        switch (text_[at]) {
            case '"':
            case '`':
                return true;
            case '\'':
                return inner != '"';
            case '(':
            case '{':
                return previous == '$';
            case comment:
                return inner == plain && is_one_of(previous, " \t\n;");
            default:
                return false;
        }
    }

    std::optional<std::size_t> start_of_value(TextSpan name) const {
        const auto rest = text_.substr(name.end);
        const auto word = text_at(text_, name);
        const bool is_expansion = text_.substr(0, name.begin).ends_with('$');
        if (rest.empty() || is_expansion) {
            return {};
        }
        if (rest.starts_with('=')) {
            return name.end + 1;
        }
        if (rest.starts_with(":=") || rest.starts_with(":-")) {  // ${NAME:-DEFAULT}
            return name.end + 2;
        }
        const char context = contexts_[name.begin];
        // A sentence may mention a cookie, but within quotes `password` may be a setting.
        const bool is_one_word = word.find_first_of("-_") == std::string_view::npos;
        const bool is_prose = is_one_word && (context == comment || is_access_secret(word));
        auto begin = skip_over(text_, name.end, context == comment ? " \t" : blank_characters);
        while (text_.substr(begin).starts_with("\\\n")) {
            begin = skip_over(text_, begin + 2, blank_characters);
        }
        const bool is_flag = context != plain && !is_prose && begin > name.end;
        return is_flag ? std::optional(begin) : std::nullopt;
    }

    std::size_t end_of_value(std::size_t begin) const {
        const char outer = contexts_[begin];
        if (outer == comment) {
            return end_of_line(text_, begin);
        }
        char inner_quote = plain;
        for (auto at = begin; at < text_.size(); ++at) {
            const char character = text_[at];
            const bool ends_word = contexts_[at] == plain && is_one_of(character, " \t\r\n;&|)");
            const bool is_nested = outer != plain && contexts_[at] == outer;
            const bool ends_argument =
                is_nested && inner_quote == plain && is_one_of(character, " \t\r\n}`");
            const bool ends_substitution = is_nested && outer == '(' && character == ')';
            if (ends_word || ends_substitution || (ends_argument && !closes_variable(begin, at))) {
                return at;
            }
            const bool is_inner_quote =
                is_nested && is_one_of(character, "\"'") && contexts_[at + 1] == outer;
            if (is_inner_quote && (inner_quote == plain || inner_quote == character)) {
                inner_quote = inner_quote == plain ? character : plain;
            }
        }
        return text_.size();
    }

    // Whether the character at `at` ends a `${` of the value itself.
    bool closes_variable(std::size_t begin, std::size_t at) const {
        const auto value = text_at(text_, {begin, at});
        return text_[at] == '}' && std::ranges::count(value, '{') > std::ranges::count(value, '}');
    }

    std::string_view text_;
    // For each offset, the outermost quote or bracket that is open before that character.
    std::string contexts_;
};

struct AccessSecret {
    TextSpan name;
    TextSpan value;
    std::string closing_quotes;
};

std::vector<AccessSecret> find_access_secrets(std::string_view file, std::string_view text) {
    std::vector<AccessSecret> secrets;
    if (!is_shell_script(file)) {
        return secrets;
    }
    const ShellValues script(text);
    for (const auto& name : possible_names(text)) {
        const bool is_in_last_value = !secrets.empty() && name.begin < secrets.back().value.end;
        if (is_in_last_value || !is_access_secret(text_at(text, name))) {
            continue;
        }
        if (const auto value = script.value_of(name)) {
            secrets.push_back({name, *value, script.quotes_after(*value)});
        }
    }
    return secrets;
}

// A proxy's address may lack the scheme, by which secrets_in_uris() finds it.
bool is_proxy_with_login(std::string_view text, TextSpan name) {
    const auto line = text_at(text, {name.end, end_of_line(text, name.end)});
    return to_ascii_lower(text_at(text, name)).ends_with("proxy") &&
           line.find('@') < line.find("://") && line.contains('@');
}

}  // namespace

std::string mask_configuration(std::string_view name, std::string_view text) {
    auto spans = secrets_in_uris(text);
    const ShellValues script(is_shell_script(name) ? text : "");
    std::size_t masked_until = 0;
    for (const auto& word : possible_names(text)) {
        if (word.end <= masked_until ||
            !(is_secret_name(text_at(text, word)) || is_proxy_with_login(text, word))) {
            continue;
        }
        // A script may have Erlang terms in its flags.
        for (const auto& value :
             {is_shell_script(name) ? script.value_of(word) : conf_value(text, word),
              term_value(text, word)}) {
            if (value) {
                spans.push_back(*value);
                masked_until = std::max(masked_until, value->end);
            }
        }
    }
    return mask_spans(text, std::move(spans), "(hidden)");
}

std::string omit_access_secrets(std::string_view name, std::string_view text) {
    std::string stored;
    std::size_t done = 0;
    for (const auto& secret : find_access_secrets(name, text)) {
        const auto separator = text_at(text, {secret.name.end, secret.value.begin});
        stored.append(text_at(text, {done, secret.name.end}));
        if (text.substr(0, secret.name.begin).ends_with("${")) {
            // The default of an expansion must become empty, so it is a variable that is not set.
            stored.append(separator).append("$");
            stored.append(text_at(text, secret.name)).append(omission_suffix);
        } else {
            stored.append(omission_suffix);
            stored.append(separator).append("true");
        }
        stored.append(secret.closing_quotes);
        done = secret.value.end;
    }
    return stored.append(text.substr(done));
}

std::vector<std::string> access_secrets_in(std::string_view name, std::string_view text) {
    std::vector<std::string> names;
    for (const auto& secret : find_access_secrets(name, text)) {
        names.emplace_back(text_at(text, secret.name));
    }
    return names;
}

std::vector<std::string> omitted_secrets_in(std::string_view name, std::string_view text) {
    std::vector<std::string> names;
    const auto script = is_shell_script(name) ? without_comment_lines(std::string(text), '#') : "";
    for (const auto& span : possible_names(script)) {
        if (const auto word = text_at(script, span); word.ends_with(omission_suffix)) {
            names.emplace_back(word.substr(0, word.size() - omission_suffix.size()));
        }
    }
    return names;
}

}  // namespace hot_backup
