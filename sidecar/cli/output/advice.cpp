#include "sidecar/cli/output/advice.hpp"

#include "sidecar/base/program_path.hpp"

namespace hot_backup {
namespace {

// A command with control characters is left out: once escaped, it would be another command.
bool has_pasteable_command(const Advice& advice) {
    return !advice.command.empty() && printable(advice.command) == advice.command;
}

std::string advice_on_one_line(const Advice& advice) {
    return has_pasteable_command(advice) ? advice.text + " `" + advice.command + "`." : advice.text;
}

std::string hint_with_advice(const Error& error, const std::vector<Advice>& advice) {
    std::string hint;
    for (const auto& one : advice) {
        hint += advice_on_one_line(one) + ' ';
    }
    return std::string(trimmed(hint + error.hint()));
}

}  // namespace

void print_advice(const Advice& advice, Output& output) {
    OrderedJson json{{"message_type", "advice"}, {"line", printable(advice.text)}};
    output.paragraph(printable(advice.text));
    if (has_pasteable_command(advice)) {
        output.command(advice.command);
        json["command"] = advice.command;
    }
    output.message(json);
}

AdvisedError::AdvisedError(const Error& error, const std::vector<Advice>& advice)
    : Error(error, error.what(), hint_with_advice(error, advice)) {
    for (const auto& one : advice) {
        lines_.push_back("HINT: " + printable(with_program_path(one.text)));
        if (has_pasteable_command(one)) {
            lines_.push_back("  " + with_program_path(one.command));
        }
    }
    if (!error.hint().empty()) {
        lines_.push_back("HINT: " + printable(with_program_path(error.hint())));
    }
}

}  // namespace hot_backup
