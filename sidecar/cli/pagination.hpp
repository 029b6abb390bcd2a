// Pagination: filters, sorts and slices a long list to the part that the operator requested.
//
// This is done here rather than in the client, so neither the browser nor the broker in between
// ever holds more than one page.
#pragma once

#include "sidecar/base/error.hpp"
#include "sidecar/cli/text_filter.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace hot_backup {

struct PageArguments {
    std::string filter;  // empty: everything
    bool regex = false;  // whether the filter is one
    std::string sort;    // a column; empty: as the list is
    bool reverse = false;
    std::uint64_t offset = 0;
    std::optional<std::uint64_t> limit;  // none: to the end
};

template <class Item>
struct Column {
    std::string_view name;
    bool (*less)(const Item&, const Item&);
};

template <class Item>
struct Page {
    std::size_t total = 0;    // of the whole list
    std::size_t matched = 0;  // by the filter
    std::vector<Item> items;  // those to show
};

// The Error usage for a column that a list does not have.
Error unknown_column(const std::string& column, const std::string& known);

template <class Item>
void sort_by(std::vector<Item>& items, std::span<const Column<Item>> columns,
             const PageArguments& wanted) {
    const auto column =
        std::find_if(columns.begin(), columns.end(),
                     [&](const Column<Item>& known) { return known.name == wanted.sort; });
    if (column == columns.end()) {
        std::string known;
        for (const auto& one : columns) {
            known += (known.empty() ? "" : ", ") + std::string(one.name);
        }
        throw unknown_column(wanted.sort, known);
    }
    std::stable_sort(items.begin(), items.end(), [&](const Item& a, const Item& b) {
        return wanted.reverse ? column->less(b, a) : column->less(a, b);
    });
}

// `name_of` gives what the filter is compared with.
template <class Item, class NameOf>
void apply_filter(std::vector<Item>& items, NameOf&& name_of, const PageArguments& wanted) {
    if (!wanted.filter.empty()) {
        const TextFilter filter(
            wanted.filter, wanted.regex ? TextFilter::Syntax::regex : TextFilter::Syntax::text);
        std::erase_if(items, [&](const Item& item) { return !filter.matches(name_of(item)); });
    }
}

// `name_of` is as for apply_filter(). What is equal in the column keeps its order.
template <class Item, class NameOf>
Page<Item> part_of(std::vector<Item> items, std::span<const Column<Item>> columns, NameOf&& name_of,
                   const PageArguments& wanted) {
    Page<Item> part;
    part.total = items.size();
    apply_filter(items, name_of, wanted);
    part.matched = items.size();
    if (!wanted.sort.empty()) {
        sort_by(items, columns, wanted);
    }
    const auto begin = std::min<std::uint64_t>(wanted.offset, items.size());
    const auto count =
        std::min<std::uint64_t>(wanted.limit.value_or(items.size()), items.size() - begin);
    const auto first = std::make_move_iterator(items.begin() + static_cast<std::ptrdiff_t>(begin));
    part.items.assign(first, first + static_cast<std::ptrdiff_t>(count));
    return part;
}

}  // namespace hot_backup
