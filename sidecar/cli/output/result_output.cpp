#include "sidecar/cli/output/result_output.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/cli/output/printable.hpp"

#include <array>

namespace hot_backup {
namespace {

std::string period_text(Timestamp from, Timestamp to) {
    return (from == to            ? "at "
            : from == Timestamp() ? "up to "
                                  : moment_text(from) + " to ") +
           moment_text(to);
}

}  // namespace

std::string result_line(const QueueResult& result) {
    constexpr std::array sources{"a backup", "the backups", "the message log", "its Raft log",
                                 "the undo log"};
    auto line = describe(result.queue) + ", from " +
                sources.at(static_cast<std::size_t>(result.source)) + ", " +
                period_text(result.from, result.to) + ": " +
                (result.is_complete()  ? "complete"
                 : result.gaps.empty() ? "partial"
                                       : "INCOMPLETE");
    auto missing = result.not_covered;
    if (const auto& gaps = result.gaps; !gaps.empty()) {
        const auto& [from, to, cause] = gaps.front();
        missing.insert(
            missing.begin(),
            period_text(from, to) + " (" + cause + ')' +
                (gaps.size() > 1 ? ", and " + plural(gaps.size() - 1, "other gap", "other gaps")
                                 : ""));
    }
    return printable(missing.empty() ? line : line + ". Not covered: " + joined(missing, "; "));
}

OrderedJson to_json(const QueueResult& result) {
    constexpr std::array sources{"backup", "backups", "message_log", "raft_log", "undo_log"};
    constexpr std::size_t most_gaps = 100;
    auto gaps = OrderedJson::array();
    for (const auto& [from, to, cause] : result.gaps) {
        if (gaps.size() < most_gaps) {
            gaps.push_back({{"from", to_text(from)},
                            {"to", to_text(to)},
                            {"cause", replace_invalid_utf8(cause)}});
        }
    }
    return {{"message_type", "queue_result"},
            {"vhost", replace_invalid_utf8(result.queue.vhost)},
            {"queue", replace_invalid_utf8(result.queue.name)},
            {"source", sources.at(static_cast<std::size_t>(result.source))},
            {"from", to_text(result.from)},
            {"to", to_text(result.to)},
            {"complete", result.is_complete()},
            {"gaps", gaps},
            {"not_covered", result.not_covered},
            {"line", result_line(result)}};
}

void print_id_matches(const MessageChoice& choice, Output& output) {
    for (const auto& [option, ids] :
         {std::pair("--only-ids: ", choice.only_ids), {"--skip-ids: ", choice.skip_ids}}) {
        if (!ids) {
            continue;
        }
        const auto text = option + plural(ids->sorted().size(), "ID", "IDs") + " listed, " +
                          std::to_string(ids->matched()) + " matched";
        if (ids->matched() == 0) {
            output.warning(text +
                           ". An ID must be exact, in the same case and without quotes or borders");
        } else {
            output.note(text);
        }
    }
}

}  // namespace hot_backup
