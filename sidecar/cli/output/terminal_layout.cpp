#include "sidecar/cli/output/terminal_layout.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/base/unicode.hpp"

#include <sys/ioctl.h>

#include <algorithm>
#include <numeric>

namespace hot_backup {
namespace {

constexpr std::size_t column_gap = 2;

std::size_t end_of_character(std::string_view text, std::size_t begin) {
    auto end = begin + 1;
    while (end < text.size() && is_utf8_continuation(text[end])) {
        ++end;
    }
    return end;
}

// The size in bytes of the longest prefix that fits.
std::size_t fitting_prefix(std::string_view text, std::size_t width) {
    std::size_t size = 0;
    for (std::size_t used = 0; size < text.size();) {
        const auto end = end_of_character(text, size);
        used += display_width(text.substr(size, end - size));
        if (used > width) {
            break;
        }
        size = end;
    }
    return size;
}

// The end of the first word after `begin`. Spaces between two backquotes do not end a word.
std::size_t end_of_word(std::string_view text, std::size_t begin) {
    auto end = text.find_first_of(" `", text.find_first_not_of(' ', begin));
    while (end != std::string_view::npos && text[end] == '`') {
        const auto closing = text.find('`', end + 1);
        end = text.find_first_of(" `", (closing == std::string_view::npos ? end : closing) + 1);
    }
    return std::min(end, text.size());
}

std::size_t natural_width(const FittedColumn& column) {
    std::size_t width = 0;
    for (std::size_t row = 1; row < column.cells.size(); ++row) {
        width = std::max(width, display_width(column.cells[row]));
    }
    return width == 0 ? 0 : std::max(width, display_width(column.cells.front()));
}

// 0: the column is omitted.
std::vector<std::size_t> allot_widths(const std::vector<FittedColumn>& columns, std::size_t width) {
    constexpr std::size_t shortened_width = 14;
    std::vector<std::size_t> order(columns.size());
    std::iota(order.begin(), order.end(), 0);
    std::ranges::sort(order, {}, [&](std::size_t index) { return columns[index].rank; });
    std::vector<std::size_t> widths(columns.size());
    std::size_t left = width + column_gap;
    for (const auto index : order) {
        const auto& column = columns[index];
        const auto least =
            std::min(natural_width(column), column.may_shorten ? shortened_width : SIZE_MAX);
        if (least > 0 && (column.rank == 0 || least + column_gap <= left)) {
            widths[index] = least;
            left -= std::min(left, least + column_gap);
        }
    }
    for (const auto index : order) {
        if (widths[index] > 0) {
            const auto more = std::min(left, natural_width(columns[index]) - widths[index]);
            widths[index] += more;
            left -= more;
        }
    }
    return widths;
}

}  // namespace

std::optional<std::size_t> terminal_width(int descriptor) {
    winsize size{};
    if (::ioctl(descriptor, TIOCGWINSZ, &size) != 0) {
        return std::nullopt;
    }
    return size.ws_col > 0 ? std::size_t{size.ws_col} : 80;
}

std::string shorten_to(std::string_view text, std::size_t width) {
    constexpr std::string_view dots = "...";
    if (display_width(text) <= width || width <= dots.size()) {
        return std::string(text.substr(0, fitting_prefix(text, width)));
    }
    const auto head =
        std::string(text.substr(0, fitting_prefix(text, (width - dots.size()) / 2))).append(dots);
    const auto excess = display_width(head) + display_width(text) - width;
    return head +
           std::string(text.substr(end_of_character(text, fitting_prefix(text, excess - 1))));
}

std::vector<std::string> wrap_to(std::string_view text, std::size_t width) {
    const std::string indent(text.empty() ? 0 : std::min(text.find_first_not_of(' '), width / 2),
                             ' ');
    std::vector<std::string> lines;
    text = trimmed(text);
    do {
        auto size = fitting_prefix(text, width - indent.size());
        if (size < text.size()) {
            size = std::max(std::min(text.rfind(' ', size), size), end_of_character(text, 0));
        }
        lines.push_back(indent + std::string(trimmed(text.substr(0, size))));
        text = trimmed(text.substr(size));
    } while (!text.empty());
    return lines;
}

std::vector<std::string> wrap_words(std::string_view label, std::string_view text,
                                    std::size_t width) {
    const std::string indent(display_width(label), ' ');
    std::vector<std::string> lines;
    do {
        const auto room = fitting_prefix(text, width - std::min(width, indent.size()));
        auto size = end_of_word(text, 0);
        while (size < text.size() && end_of_word(text, size) <= room) {
            size = end_of_word(text, size);
        }
        lines.push_back(lines.empty() ? std::string(label) : indent);
        lines.back() += text.substr(0, size);
        text = trimmed(text.substr(size));
    } while (!text.empty());
    return lines;
}

std::vector<std::string> fit_table(const std::vector<FittedColumn>& columns, std::size_t width) {
    const auto widths = allot_widths(columns, width);
    std::vector<std::string> lines;
    for (std::size_t row = 0; row < columns.front().cells.size(); ++row) {
        std::string line;
        for (std::size_t index = 0; index < columns.size(); ++index) {
            if (widths[index] > 0) {
                const auto cell = shorten_to(columns[index].cells[row], widths[index]);
                line += cell + std::string(widths[index] + column_gap - display_width(cell), ' ');
            }
        }
        lines.emplace_back(trimmed(line));
    }
    return lines;
}

}  // namespace hot_backup
