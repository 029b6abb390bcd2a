// Terminal layout: fits text and tables into a width. All text must already be printable().
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

// Nothing if it is not a terminal. One that reports no width has 80 columns.
std::optional<std::size_t> terminal_width(int descriptor);

// Replaces the middle of a wider text with "...".
std::string shorten_to(std::string_view text, std::size_t width);
// Breaks at spaces, and within words that are wider than a line. Every line keeps the indentation.
std::vector<std::string> wrap_to(std::string_view text, std::size_t width);
// `label`, then `text` in a column of its own. A word or a `command` is never broken, so that it
// can be copied: one that is too wide gets a line that exceeds the width.
std::vector<std::string> wrap_words(std::string_view label, std::string_view text,
                                    std::size_t width);

struct FittedColumn {
    std::vector<std::string> cells;  // the heading first
    unsigned rank = 0;               // lower ranks get space first; rank 0 is never omitted
    bool may_shorten = false;
};
// One line per row, without empty columns. Only columns of rank 0 can exceed the width.
std::vector<std::string> fit_table(const std::vector<FittedColumn>& columns, std::size_t width);

}  // namespace hot_backup
