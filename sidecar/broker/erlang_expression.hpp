// Erlang expression: finds the literals in a file that Erlang would evaluate. Funs and calls are
// passed over, so that they matter only to who needs their value.
#pragma once

#include "sidecar/rabbitmq/erlang_text.hpp"

#include <map>
#include <span>

namespace hot_backup {

// A view of the parts. Each reader returns nothing if the expression is not such a literal.
class ErlangExpression {
public:
    using Options = std::map<std::string, ErlangExpression>;

    explicit ErlangExpression(std::span<const ErlangPart> parts) : parts_(parts) {}

    // An atom without its quotes, or an integer.
    std::optional<std::string> word() const;
    // A string or a binary, with the bytes that the file has.
    std::optional<std::string> text() const;
    std::optional<std::vector<ErlangExpression>> list() const { return elements("[", "]"); }
    std::optional<std::vector<ErlangExpression>> tuple() const { return elements("{", "}"); }
    // The pairs of a list or a map whose keys are atoms. The last of equal keys counts.
    std::optional<Options> options() const;

    // Without white space and comments.
    std::string source() const;

private:
    std::optional<std::vector<ErlangExpression>> elements(std::string_view open,
                                                          std::string_view close) const;
    std::optional<Options> map_options() const;

    std::span<const ErlangPart> parts_;
};

}  // namespace hot_backup
