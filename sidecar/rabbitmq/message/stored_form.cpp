#include "sidecar/rabbitmq/message/stored_form.hpp"

#include "sidecar/base/byte_scan.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/message/amqp10_message.hpp"
#include "sidecar/rabbitmq/message/death_history.hpp"
#include "sidecar/rabbitmq/message/message_properties.hpp"
#include "sidecar/rabbitmq/message/term_fields.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace hot_backup {
namespace {

using erlang::TermView;

// The first release in which a consumer can annotate a message, with the outcome `modified`.
constexpr RabbitmqVersion modified_outcome_version{4, 0, 0};

std::string first_routing_key(TermView keys) {
    std::optional<std::string_view> first;
    keys.for_each([&](TermView key) { first = first.value_or(key.binary()); });
    return std::string(first.value_or(""));
}

// {content, Class, Decoded, Encoded, Protocol, Fragments}: either form of the properties may be
// `none`, and the fragments are in reverse order.
BasicProperties content_properties(TermView content) {
    const auto encoded = content[3];
    return encoded.type() == TermView::Type::binary ? BasicProperties::decode(encoded.binary())
                                                    : properties_of_record(content[2]);
}

std::string content_body(TermView content) {
    if (!content.is_record("content")) {
        refuse_stored_form("it has no content");
    }
    const auto list = content[content.arity() - 1];
    thread_local std::vector<TermView> fragments;
    fragments.clear();
    list.for_each([](TermView fragment) { fragments.push_back(fragment); });
    std::string body;
    body.reserve(list.bytes().size());
    std::for_each(fragments.rbegin(), fragments.rend(),
                  [&](TermView fragment) { append_iodata(body, fragment); });
    return body;
}

// {basic_message, Exchange, RoutingKeys, Content, Id, Persistent}
Message message_of_basic(TermView basic) {
    const auto content = basic[3];
    Message message;
    message.exchange = basic[1][3].binary();
    message.routing_key = first_routing_key(basic[2]);
    message.body = content_body(content);
    message.properties = content_properties(content).encode();
    return message;
}

bool is_short_text(std::string_view text) {
    return text.size() <= longest_short_string && is_utf8(text) && !text.contains('\0');
}

// {mqtt_msg, Retain, Qos, Topic, Dup, PacketId, Payload, Properties, Time}
BasicProperties mqtt_properties(TermView mqtt) {
    BasicProperties basic;
    basic.delivery_mode = static_cast<std::uint8_t>(mqtt[2].integer() == 0 ? 1 : 2);
    const auto properties = mqtt[7];
    if (const auto type = properties.find("Content-Type");
        type &&
        std::ranges::none_of(type->binary(), [](char byte) { return (byte & 0x80) != 0; })) {
        basic.content_type = type->binary();
    }
    if (const auto pairs = properties.find("User-Property")) {
        pairs->for_each([&](TermView pair) {
            if (const auto name = pair[0].binary(); name.size() <= longest_short_string) {
                (basic.headers ? *basic.headers : basic.headers.emplace())
                    .push_back({std::string(name), sized_field('S', pair[1].binary())});
            }
        });
    }
    if (const auto topic = properties.find("Response-Topic")) {
        std::string key(topic->binary());
        std::ranges::replace(key, '/', '.');
        std::ranges::replace(key, '+', '*');
        basic.prepend_header("x-reply-to-topic", sized_field('S', key));
    }
    if (const auto data = properties.find("Correlation-Data")) {
        if (is_short_text(data->binary())) {
            basic.correlation_id = data->binary();
        } else {
            basic.prepend_header("x-correlation-id", sized_field('S', data->binary()));
        }
    }
    if (const auto seconds = properties.find("Message-Expiry-Interval")) {
        basic.expiration = std::to_string(integer_bits(*seconds) * 1000);
    }
    return basic;
}

// The annotation `deaths`: a list of {{Queue, Reason}, {death, Exchange, Keys, Count, Times}},
// newest first, or in early releases of 3.13 {deaths, First, Last, Map} with the same pairs.
std::vector<MessageDeath> deaths_of_term(TermView term, std::optional<std::uint64_t>& last_death) {
    std::vector<std::pair<std::uint64_t, MessageDeath>> timed;
    const auto add = [&](TermView key, TermView record) {
        auto& [last_time, death] = timed.emplace_back();
        death.queue = key[0].binary();
        death.reason = key[1].atom();
        death.exchange = record[1].binary();
        record[2].for_each([&keys = death.routing_keys](TermView routing_key) {
            keys.push_back(routing_key.binary());
        });
        death.count = integer_bits(record[3]);
        const auto time = [&](std::string_view name) {
            const auto found = record[4].find(name);
            return found ? std::optional(integer_bits(*found)) : std::nullopt;
        };
        death.first_time = time("first_time").value_or(0);
        death.ttl = time("ttl");
        last_time = time("last_time").value_or(0);
        last_death = std::max(last_death, time("last_time"));
    };
    if (term.is_record("deaths")) {
        term[3].for_each_pair(add);
        std::ranges::stable_sort(timed, {}, [](const auto& entry) { return entry.first; });
        std::ranges::reverse(timed);
    } else {
        term.for_each([&](TermView pair) { add(pair[0], pair[1]); });
    }
    std::vector<MessageDeath> deaths;
    for (auto& entry : timed) {
        deaths.push_back(std::move(entry.second));
    }
    return deaths;
}

void apply_header_annotation(std::string_view name, TermView value, BasicProperties& basic) {
    const bool is_extension = name.starts_with("x-");
    if (value.type() == TermView::Type::integer && (is_extension || name == "timestamp_in_ms")) {
        basic.prepend_header(name, number_field('l', integer_bits(value), 8));
    } else if (is_extension && value.type() == TermView::Type::binary) {
        basic.prepend_header(name, sized_field('S', value.binary()));
    } else if (is_extension && (value.is_atom("true") || value.is_atom("false"))) {
        basic.prepend_header(name, number_field('t', value.is_atom("true") ? 1 : 0, 1));
    }
}

bool is_consumer_annotation(std::string_view name) {
    return name.starts_with("x-") && name != "x-routed-by" && !is_death_header(name);
}

// Completes the message with what the container's annotations say. Returns whether they hold more
// than headers can: deaths, or consumers' annotations, which may have any AMQP 1.0 type.
bool apply_annotations(TermView annotations, RabbitmqVersion version, BasicProperties& basic,
                       Message& message) {
    const bool fills_defaults = version.major >= 4;
    bool durable = true;
    bool exceeds_headers = false;
    basic.timestamp.reset();
    annotations.for_each_pair([&](TermView key, TermView value) {
        if (key.type() == TermView::Type::binary) {
            apply_header_annotation(key.binary(), value, basic);
            exceeds_headers |=
                version >= modified_outcome_version && is_consumer_annotation(key.binary());
            return;
        }
        const auto name = key.type() == TermView::Type::atom ? key.atom() : "";
        const bool is_set = !value.is_atom("undefined");
        if (name == "ttl") {
            basic.expiration =
                is_set ? std::optional(std::to_string(integer_bits(value))) : std::nullopt;
        } else if (!is_set) {
            return;
        } else if (name == "x") {
            message.exchange = value.binary();
        } else if (name == "rk") {
            message.routing_key = first_routing_key(value);
        } else if (name == "ts") {
            basic.timestamp = integer_bits(value, 1000);
        } else if (name == "rts") {
            message.received = integer_bits(value);
        } else if (name == "d") {
            durable = !value.is_atom("false");
        } else if (name == "p" && fills_defaults && !basic.priority) {
            basic.priority = static_cast<std::uint8_t>(value.integer());
        } else if (name == "deaths") {
            exceeds_headers = true;
            basic.prepend_header("x-death", deaths_field(deaths_of_term(value, message.enqueued)));
        }
    });
    if (fills_defaults && durable && !basic.delivery_mode) {
        basic.delivery_mode = std::uint8_t{2};
    }
    basic.deduplicate_headers();
    message.properties = basic.encode();
    return exceeds_headers;
}

// {mc, Module, Data, Annotations}: sets the body, and returns the publisher's properties.
BasicProperties unpack_container(TermView container, RabbitmqVersion version, Message& message) {
    const auto protocol = container[1].atom();
    const auto data = container[2];
    BasicProperties basic;
    if (protocol == "mc_amqpl") {
        message.body = content_body(data);
        basic = content_properties(data);
    } else if (protocol == "mc_amqp" && data.is_record("v1")) {
        // 3.13 has another form, {msg, ...}, but only in memory, on the way to or from a stream.
        auto sections = Amqp10Message::read(data[2].binary());
        sections.annotations = Amqp10Value::of_pairs(data[1]);
        message.body = sections.body(version);
        basic = sections.basic_properties(version);
    } else if (protocol == "mc_mqtt" && data.is_record("mqtt_msg")) {
        append_iodata(message.body, data[6]);
        basic = mqtt_properties(data);
    } else {
        refuse_stored_form("a container of " + replace_invalid_utf8(protocol));
    }
    return basic;
}

// `bytes` are those of the whole term.
Message message_of_container(TermView container, std::string_view bytes, RabbitmqVersion version) {
    Message message;
    auto basic = unpack_container(container, version, message);
    if (apply_annotations(container[3], version, basic, message) ||
        !container[1].is_atom("mc_amqpl")) {
        message.stored = StoredForm{StoredForm::Encoding::term, std::string(bytes)};
    }
    return message;
}

std::optional<Amqp10Message> sections_of_record(std::string_view record) {
    try {
        return record.empty() ? std::nullopt : std::optional(Amqp10Message::read(record));
    } catch (const Error&) {
        return std::nullopt;
    }
}

}  // namespace

Message message_of_term(std::string_view term, RabbitmqVersion version) {
    const auto view = TermView::of_message(term);
    if (view.is_record("mc")) {
        return message_of_container(view, term.substr(0, 1 + view.bytes().size()), version);
    }
    if (!view.is_record("basic_message")) {
        refuse_stored_form("it is neither a container nor a basic_message");
    }
    return message_of_basic(view);
}

Message message_of_record(std::string_view record, std::string_view queue,
                          RabbitmqVersion version) {
    Message message;
    const auto sections = sections_of_record(record);
    if (!sections) {
        message.routing_key = queue;
        message.properties = BasicProperties().encode();
        message.body = record;
        return message;
    }
    const auto& annotations = sections->annotations;
    message.exchange = annotations.find("x-exchange").string().value_or("");
    message.routing_key = annotations.find("x-routing-key").string().value_or(std::string(queue));
    message.body = sections->body(version);
    auto basic = sections->basic_properties(version);
    // Only 4.0 and 4.1 take a message without a header for durable.
    if (version.major == 4 && version.minor < 2 && !basic.delivery_mode) {
        basic.delivery_mode = std::uint8_t{2};
    }
    if (version < containers_version) {
        basic.sort_headers();
    } else {
        basic.deduplicate_headers();
    }
    message.properties = basic.encode();
    if (basic.headers) {
        message.properties = without_headers(message.properties, {"x-stream-offset"});
    }
    if (version >= containers_version || !sections->is_legacy_basic()) {
        message.stored = StoredForm{StoredForm::Encoding::record, std::string(record)};
    }
    return message;
}

std::optional<std::string> filter_value_of_record(std::string_view record) {
    const auto sections = sections_of_record(record);
    return sections ? sections->annotations.find("x-stream-filter-value").string() : std::nullopt;
}

std::string_view form_name(const StoredForm& stored) {
    if (stored.encoding == StoredForm::Encoding::record) {
        return "record";
    }
    try {
        const auto view = TermView::of_message(stored.bytes);
        return view.is_record("mc") ? view[1].atom() : "";
    } catch (const Error&) {
        return "";
    }
}

void undo_annotations(const StoredForm& stored, MessageHeaders& headers) {
    if (!form_name(stored).starts_with("mc_")) {
        return;
    }
    const auto container = TermView::of_message(stored.bytes);
    std::vector<std::string_view> names;
    container[3].for_each_pair([&](TermView key, TermView) {
        if (key.type() == TermView::Type::binary && is_consumer_annotation(key.binary())) {
            names.push_back(key.binary());
        }
    });
    const auto is_annotated = [&](const MessageHeader& header) {
        return std::ranges::contains(names, header.name);
    };
    if (std::erase_if(headers, is_annotated) > 0) {
        Message published;
        if (const auto sent =
                unpack_container(container, modified_outcome_version, published).headers) {
            std::ranges::copy_if(*sent, std::back_inserter(headers), is_annotated);
        }
    }
}

std::optional<std::size_t> find_body(const StoredForm& stored, std::string_view body) {
    const auto at = find_bytes(stored.bytes, body);
    return at == std::string_view::npos ? std::nullopt : std::optional(at);
}

}  // namespace hot_backup
