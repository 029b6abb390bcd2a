// Term view: reads a term in the external format in place, without copying its binaries or building
// its lists. For stored messages and large states, where Term would cost too much.
//
// The bytes must outlive their views. An accessor for the wrong type throws Error (failed).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace erlang {

class TermView {
public:
    enum class Type { atom, integer, binary, tuple, list, map, pid, other };

    // Checks the version byte and the term that `bytes` begin with. More bytes may follow it.
    static TermView of_message(std::string_view bytes);

    // The external form, without a version byte.
    std::string_view bytes() const noexcept { return bytes_; }
    Type type() const noexcept;

    bool is_atom(std::string_view name) const;
    std::string_view atom() const;
    std::int64_t integer() const;
    std::string_view binary() const;

    // Tuple access. Indexing scans all preceding elements.
    std::size_t arity() const;
    TermView operator[](std::size_t position) const;
    // The element of this tuple that follows `element`, found without that scan.
    TermView after(TermView element) const;
    // Whether it is a tuple that begins with this atom.
    bool is_record(std::string_view name) const;

    // Visits the elements of a list. Returns the tail of an improper list.
    std::optional<TermView> for_each(const std::function<void(TermView)>& consume) const;

    // Map iteration and lookup.
    void for_each_pair(const std::function<void(TermView key, TermView value)>& consume) const;
    std::optional<TermView> find(std::string_view atom_key) const;

private:
    explicit TermView(std::string_view bytes) : bytes_(bytes) {}

    void expect(Type wanted, const char* name) const;
    // Returns the term that begins at `position`, and advances `position` past it.
    TermView take(std::size_t& position) const;

    std::string_view bytes_;
};

}  // namespace erlang
