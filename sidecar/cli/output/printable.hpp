// Terminal safety: escapes the characters in names and messages that a terminal would interpret.
// These are the C0 and C1 controls, DEL, the line and paragraph separators, the bidirectional
// embeddings, overrides and isolates, and bytes that are not valid UTF-8.
#pragma once

#include <ostream>
#include <streambuf>
#include <string>
#include <string_view>

namespace hot_backup {

// For a name or other single-line text. Single bytes become \x1b, other characters \u009b.
std::string printable(std::string_view text);

// For finished output. Keeps line feeds and writes every character as \u001b, so that JSON stays
// valid and keeps its value.
std::string escape_controls(std::string_view text);

// Applies escape_controls() to everything written to a stream during its lifetime. A single write
// must not end in the middle of a character.
class EscapingFilter : public std::streambuf {
public:
    explicit EscapingFilter(std::ostream& stream) : stream_(stream), target_(stream.rdbuf(this)) {}
    ~EscapingFilter() override { stream_.rdbuf(target_); }
    EscapingFilter(const EscapingFilter&) = delete;
    EscapingFilter& operator=(const EscapingFilter&) = delete;

private:
    std::streamsize xsputn(const char* text, std::streamsize size) override;
    int_type overflow(int_type character) override;
    int sync() override { return target_->pubsync(); }

    std::ostream& stream_;
    std::streambuf* target_;
};

}  // namespace hot_backup
