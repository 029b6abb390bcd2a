#define PCRE2_CODE_UNIT_WIDTH 8

#include "sidecar/base/pattern.hpp"

#include "sidecar/base/error.hpp"

#include <pcre2.h>

#include <algorithm>
#include <array>
#include <new>
#include <string>

namespace hot_backup {
namespace {

PCRE2_SPTR units(std::string_view text) {
    return reinterpret_cast<PCRE2_SPTR>(text.data());
}

std::string message_of(int code) {
    std::array<PCRE2_UCHAR, 256> text{};
    const int size = pcre2_get_error_message(code, text.data(), text.size());
    return size < 0 ? "error " + std::to_string(code)
                    : std::string(text.begin(), text.begin() + size);
}

std::uint32_t flags_of(const Pattern::Options& options) {
    return (options.literal ? PCRE2_LITERAL : 0U) | (options.any_case ? PCRE2_CASELESS : 0U) |
           (options.unicode ? PCRE2_UTF : 0U) |
           (options.limit_total_work ? PCRE2_AUTO_CALLOUT : 0U) |
           (options.unicode && !options.literal ? PCRE2_UCP : 0U);
}

// The work of one search, in bytes passed. It is not measured in time, so that it is repeatable.
struct SearchWork {
    std::uint64_t done = 0;
    std::size_t position = 0;
};

int charge_search_work(pcre2_callout_block* step, void* state) {
    constexpr std::uint64_t step_cost = 10;
    constexpr std::uint64_t base_budget = 200'000'000;
    constexpr std::uint64_t budget_per_byte = 500;
    auto& work = *static_cast<SearchWork*>(state);
    work.done +=
        step_cost + step->current_position - std::min(work.position, step->current_position);
    work.position = step->current_position;
    return work.done > base_budget + budget_per_byte * step->subject_length ? PCRE2_ERROR_MATCHLIMIT
                                                                            : 0;
}

}  // namespace

struct Pattern::Compiled {
    Compiled() = default;
    Compiled(const Compiled&) = delete;
    Compiled& operator=(const Compiled&) = delete;
    ~Compiled() {
        pcre2_match_context_free(limits);
        pcre2_match_data_free(match);
        pcre2_code_free(code);
    }

    bool search(std::string_view text, std::size_t from, std::uint32_t flags) const {
        SearchWork work;
        pcre2_set_callout(limits, charge_search_work, &work);
        const int result = pcre2_match(code, units(text), text.size(), from, flags, match, limits);
        if (result < 0 && result != PCRE2_ERROR_NOMATCH) {
            throw Error(ErrorCode::usage, message_of(result));
        }
        return result >= 0;
    }

    pcre2_code* code = nullptr;
    pcre2_match_data* match = nullptr;
    pcre2_match_context* limits = nullptr;
};

Pattern::Pattern(std::string_view expression, const Options& options)
    : compiled_(std::make_unique<Compiled>()) {
    int error = 0;
    PCRE2_SIZE position = 0;
    compiled_->code = pcre2_compile(units(expression), expression.size(), flags_of(options), &error,
                                    &position, nullptr);
    if (compiled_->code == nullptr) {
        throw Error(ErrorCode::usage,
                    message_of(error) + " (at byte " + std::to_string(position) + ")");
    }
    compiled_->match = pcre2_match_data_create_from_pattern(compiled_->code, nullptr);
    compiled_->limits = pcre2_match_context_create(nullptr);
    if (compiled_->match == nullptr || compiled_->limits == nullptr) {
        throw std::bad_alloc();
    }
    pcre2_set_match_limit(compiled_->limits, options.most_steps);
    if (options.limit_total_work) {
        constexpr std::uint32_t heap_kibibytes = 64 * 1024;
        pcre2_set_heap_limit(compiled_->limits, heap_kibibytes);
    }
}

Pattern::~Pattern() = default;
Pattern::Pattern(Pattern&&) noexcept = default;
Pattern& Pattern::operator=(Pattern&&) noexcept = default;

bool Pattern::matches(std::string_view text) const {
    return compiled_->search(text, 0, 0);
}

std::optional<std::string_view> Pattern::find(std::string_view text) const {
    if (!matches(text)) {
        return std::nullopt;
    }
    const PCRE2_SIZE* bounds = pcre2_get_ovector_pointer(compiled_->match);
    return text.substr(bounds[0], bounds[1] - bounds[0]);
}

std::vector<Pattern::Groups> Pattern::find_all(std::string_view text) const {
    std::vector<Groups> found;
    const PCRE2_SIZE* bounds = pcre2_get_ovector_pointer(compiled_->match);
    for (std::size_t from = 0; compiled_->search(text, from, PCRE2_NOTEMPTY); from = bounds[1]) {
        Groups& groups = found.emplace_back(pcre2_get_ovector_count(compiled_->match));
        for (std::size_t n = 0; n < groups.size(); ++n) {
            if (bounds[2 * n] != PCRE2_UNSET) {
                groups[n] = text.substr(bounds[2 * n], bounds[2 * n + 1] - bounds[2 * n]);
            }
        }
    }
    return found;
}

}  // namespace hot_backup
