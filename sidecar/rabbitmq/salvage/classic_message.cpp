#include "sidecar/rabbitmq/salvage/classic_message.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/rabbitmq/message/stored_form.hpp"

namespace hot_backup::classic_salvage {
namespace {

// The fields that the conversion to a Message ignores, but RabbitMQ does not.
bool is_sound_content(erlang::TermView content) {
    constexpr std::int64_t basic_class = 60;
    constexpr std::size_t with_protocol = 6;
    return content[1].integer() == basic_class &&
           (content[2].is_atom("none") || content[2].is_record("P_basic")) &&
           (content.arity() != with_protocol || content[4].is_atom("none") ||
            content[4].is_atom("rabbit_framing_amqp_0_9_1") ||
            content[4].is_atom("rabbit_framing_amqp_0_8"));
}

MessageSummary summary_by_decoding(std::string_view bytes) {
    // The version only selects defaults for properties.
    auto message = message_of_term(bytes, RabbitmqVersion{});
    return {.body_size = message.body.size(), .routing_key = std::move(message.routing_key)};
}

// {basic_message, Exchange, RoutingKeys, Content, Id, Persistent}
std::optional<MessageSummary> summary_of_basic(std::string_view bytes, erlang::TermView basic) {
    auto summary = summary_by_decoding(bytes);
    summary.id = classic_message_id(basic[4].binary());
    summary.is_persistent = basic[5].is_atom("true");
    const bool is_sound = basic[1].is_record("resource") && basic[1][2].is_atom("exchange") &&
                          is_sound_content(basic[3]) &&
                          (summary.is_persistent || basic[5].is_atom("false"));
    return is_sound ? std::optional(summary) : std::nullopt;
}

// {mc, Module, Data, Annotations}
std::optional<MessageSummary> summary_of_container(std::string_view bytes,
                                                   erlang::TermView container) {
    const auto protocol = container[1].atom();
    const auto data = container[2];
    const auto annotations = container[3];
    MessageSummary summary;
    if (protocol == "mc_amqp" && data.is_record("v1")) {
        // RabbitMQ stores the sender's sections without parsing all of them, so they prove nothing.
        summary.body_size = data[2].binary().size();
    } else if (protocol == "mc_amqpl" || protocol == "mc_mqtt" || data.is_record("content") ||
               data.is_record("mqtt_msg") || data.is_record("v1")) {
        summary = summary_by_decoding(bytes);
    } else {
        return summary;
    }
    if (!annotations.find("x") || !annotations.find("rk") ||
        (protocol == "mc_amqpl" && !is_sound_content(data))) {
        return std::nullopt;
    }
    if (const auto id = annotations.find("id")) {
        summary.id = classic_message_id(id->binary());
    }
    const auto durable = annotations.find("d");
    summary.is_persistent = !durable || !durable->is_atom("false");
    return summary;
}

}  // namespace

std::optional<MessageSummary> summarize_message(std::string_view bytes) {
    try {
        const auto term = erlang::TermView::of_message(bytes);
        return term.is_record("mc") ? summary_of_container(bytes, term)
                                    : summary_of_basic(bytes, term);
    } catch (const Error&) {
        return std::nullopt;
    }
}

std::size_t size_of_term(std::string_view bytes) {
    try {
        return 1 + erlang::TermView::of_message(bytes).bytes().size();
    } catch (const Error&) {
        return 0;
    }
}

}  // namespace hot_backup::classic_salvage
