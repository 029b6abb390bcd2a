#include "sidecar/contents/replay/tapped_messages.hpp"

#include "sidecar/rabbitmq/message/stored_form.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"

namespace hot_backup {

ReplayedMessage decode_tapped(const TappedMessage& tapped, RabbitmqVersion version) {
    const auto term = erlang::TermView::of_message(tapped.term);
    const auto sender = term[0];
    auto message = message_of_term(
        std::string(1, erlang::version_byte).append(term.after(sender).bytes()), version);
    message.enqueued = static_cast<std::uint64_t>(
        std::chrono::ceil<std::chrono::milliseconds>(tapped.time.time_since_epoch()).count());
    return {std::move(message), sender.type() == erlang::TermView::Type::pid
                                    ? std::optional(fifo::decode_pid(sender))
                                    : std::nullopt};
}

std::string_view next_sequences(const TappedMessage& tapped) {
    const auto term = erlang::TermView::of_message(tapped.term);
    return term.arity() > 2 ? term[2].binary() : "";
}

bool scan_run(const SliceReader& run,
              const std::function<bool(std::uint64_t index, const TappedMessage&)>& consume) {
    bool is_intact = true;
    for (auto index = run.index_after(0); index != UINT64_MAX; index = run.index_after(index)) {
        try {
            if (!consume(index, parse_tapped_message(run.read(index)))) {
                break;
            }
        } catch (const Error& error) {
            if (error.code() != ErrorCode::damaged) {
                throw;
            }
            is_intact = false;
        }
    }
    return is_intact;
}

}  // namespace hot_backup
