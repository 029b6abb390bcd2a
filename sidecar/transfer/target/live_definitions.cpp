#include "sidecar/transfer/target/live_definitions.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/rabbitmq/queue_type.hpp"

#include <algorithm>
#include <chrono>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

// A request to the plugin is at most 1 MiB long (docs/internals/protocol.md).
constexpr std::size_t portion = 512 * 1024;
// Queues take RabbitMQ milliseconds each, on a slow disk many.
constexpr std::size_t at_once = 500;
constexpr auto declaring_time = 10min;
// Each queue has ten seconds to answer, and a hundred are asked at a time.
constexpr auto looking_time = 2min;

// The arguments of a request that is about some of the queues.
erlang::Map names(const std::vector<QueueName>& queues, std::size_t begin) {
    std::vector<erlang::Term> names;
    for (auto n = begin; n < std::min(begin + at_once, queues.size()); ++n) {
        names.push_back(
            erlang::tuple({erlang::binary(queues[n].vhost), erlang::binary(queues[n].name)}));
    }
    return make_map({{"queues", erlang::list(std::move(names))}});
}

std::optional<Occupancy> occupancy_of(const MapFields& queue) {
    const bool has_answered = queue.find("state") == nullptr;
    if (!has_answered) {
        return {};
    }
    const bool is_stream = AnyQueueType::from_name(queue.text("type")) == QueueType::stream;
    const auto limits = queue.object("limits");
    // A stream without a size limit reports no bytes.
    return Occupancy{
        queue.count("messages"),
        queue.count("consumers"),
        is_stream ? queue.optional_count("bytes").value_or(0) : queue.count("bytes"),
        is_stream,
        {limits.optional_count("max_length"), limits.optional_count("max_length_bytes"),
         limits.optional_count("message_ttl"), is_stream && limits.atom("retention") == "true",
         limits.find("dead_letters") != nullptr}};
}

}  // namespace

std::vector<Refusal> declare(Broker& broker, const std::vector<erlang::Term>& declarations) {
    return submit_definitions(broker, "declare", declarations);
}

std::vector<Refusal> submit_definitions(Broker& broker, const std::string& operation,
                                        const std::vector<erlang::Term>& declarations) {
    const auto answer = "answer to " + operation;
    std::vector<Refusal> refusals;
    for (std::size_t begin = 0; begin < declarations.size();) {
        std::vector<erlang::Term> some;
        std::string encoded;
        while (begin + some.size() < declarations.size() && some.size() < at_once &&
               encoded.size() < portion) {
            some.push_back(declarations[begin + some.size()]);
            erlang::encode_item(some.back(), encoded);
        }
        const auto count = some.size();
        const auto result = broker.call(
            operation, make_map({{"definitions", erlang::list(std::move(some))}}), declaring_time);
        const MapFields fields(answer, result);
        for (const auto& refused : fields.maps("refused")) {
            refusals.push_back({begin + refused.count("number"), refused.text("reason")});
        }
        begin += count;
    }
    return refusals;
}

std::vector<std::optional<Occupancy>> look_at_queues(Broker& broker,
                                                     const std::vector<QueueName>& queues) {
    std::vector<std::optional<Occupancy>> found;
    while (found.size() < queues.size()) {
        const auto result =
            broker.call("look_at_queues", names(queues, found.size()), looking_time);
        for (const auto& queue : MapFields("answer to look_at_queues", result).maps("queues")) {
            found.push_back(occupancy_of(queue));
        }
    }
    return found;
}

void keep_queues(Broker& broker, const std::vector<QueueName>& queues) {
    for (std::size_t begin = 0; begin < queues.size(); begin += at_once) {
        broker.call("keep_queues", names(queues, begin), looking_time);
    }
}

}  // namespace hot_backup
