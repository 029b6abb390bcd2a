#include "sidecar/transfer/target/held_messages.hpp"

#include "sidecar/broker/fields.hpp"

#include <algorithm>
#include <ranges>

namespace hot_backup {
namespace {

erlang::Map call_as_holder(Broker& target, MessageHolder holder, const std::string& operation,
                           const QueueName& queue, Broker::Pairs arguments) {
    arguments.emplace_back("vhost", erlang::binary(queue.vhost));
    arguments.emplace_back("queue", erlang::binary(queue.name));
    if (holder == MessageHolder::restore) {
        arguments.emplace_back("for_restore", erlang::atom("true"));
    }
    return target.call(operation, make_map(std::move(arguments)), std::chrono::minutes(3));
}

}  // namespace

std::vector<TakenMessage> take_messages(Broker& target, MessageHolder holder,
                                        const QueueName& queue, std::uint64_t count,
                                        std::uint64_t held) {
    const auto result =
        call_as_holder(target, holder, "standby_take", queue,
                       {{"count", erlang::integer(count)}, {"held", erlang::integer(held)}});
    const MapFields fields("answer to standby_take", result);
    std::vector<TakenMessage> taken;
    for (const auto& message : fields.list("messages")) {
        const auto number = [&](std::size_t element) {
            const auto* term = message.element(element);
            if (term == nullptr || !term->as_unsigned()) {
                MapFields::throw_unexpected("answer to standby_take", "messages");
            }
            return *term->as_unsigned();
        };
        taken.push_back({number(0), static_cast<unsigned>(number(1)), number(2)});
    }
    return taken;
}

void acknowledge_messages(Broker& target, MessageHolder holder, const QueueName& queue,
                          const std::vector<std::uint64_t>& ids) {
    auto terms = ids | std::views::transform(erlang::integer) | std::ranges::to<std::vector>();
    call_as_holder(target, holder, "standby_settle", queue,
                   {{"ids", erlang::list(std::move(terms))}});
}

}  // namespace hot_backup
