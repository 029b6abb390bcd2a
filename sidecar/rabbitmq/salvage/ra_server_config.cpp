#include "sidecar/rabbitmq/salvage/ra_server_config.hpp"

#include "sidecar/base/big_endian.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"
#include "sidecar/rabbitmq/queue/fifo_terms.hpp"
#include "sidecar/rabbitmq/queue/ra_config.hpp"
#include "sidecar/rabbitmq/queue/ra_terms.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using erlang::TermView;

void require_in_config(bool condition) {
    if (!condition) {
        throw Error(ErrorCode::damaged, "invalid Ra configuration");
    }
}

TermView config_field(TermView map, std::string_view key) {
    const auto value = map.find(key);
    require_in_config(value.has_value());
    return *value;
}

// The parser takes any character for an atom. Only names of nodes and servers have capitals, and
// only a server's name has characters outside ASCII.
bool is_likely_token(const ErlangPart& part, std::string_view server) {
    const auto text = part.text;
    if (std::ranges::any_of(text, [](char c) { return (c & 0xE0) == 0 && c != '\n'; })) {
        return false;
    }
    if (part.string || text.front() == '\'' || text == "=>" || name_of_atom(text) == server) {
        return true;
    }
    if (std::ranges::any_of(text, [](char c) { return (c & 0x80) != 0; })) {
        return false;
    }
    if (text.front() >= 'a' && text.front() <= 'z') {
        return text.contains('@') ||
               std::ranges::none_of(text, [](char c) { return c >= 'A' && c <= 'Z'; });
    }
    return std::string_view("0123456789#{}[]<>,./-").contains(text.front());
}

// The parser also overlooks missing and surplus separators, which stop RabbitMQ's boot.
bool is_wrongly_separated(const ErlangPart& first, const ErlangPart& second) {
    const auto is_any_of = [](const ErlangPart& part, std::string_view symbols) {
        return part.text.size() == 1 && symbols.contains(part.text);
    };
    const bool is_empty_term = is_any_of(first, "{[<") && is_any_of(second, "}]>");
    const bool needs_term = first.text == "=>" || is_any_of(first, "#{[<,./-");
    const bool starts_term = second.text != "=>" && !is_any_of(second, "}]>,./");
    return !is_empty_term && needs_term != starts_term;
}

bool has_likely_syntax(std::string_view text, std::string_view server) {
    const auto parts = parts_of_erlang_text(text);
    const auto is_likely = [&](const ErlangPart& part) { return is_likely_token(part, server); };
    return std::ranges::all_of(parts, is_likely) &&
           std::ranges::count(parts, ".", &ErlangPart::text) == 1 &&
           std::ranges::adjacent_find(parts, is_wrongly_separated) == parts.end();
}

void check_queue_config(TermView config, RaServerConfig& result) {
    const auto settings = config_field(config, "machine")[2];
    const auto resource = config_field(settings, "queue_resource");
    result.queue = {std::string(resource[1].binary()), std::string(resource[3].binary())};
    require_in_config(resource.is_record("resource") && resource[2].is_atom("queue") &&
                      config_field(config, "machine")[1].is_atom("rabbit_fifo") &&
                      config_field(settings, "name").is_atom(result.server));
    for (const auto handler :
         {config.find("ra_event_formatter"), settings.find("become_leader_handler")}) {
        if (handler && handler->type() == TermView::Type::tuple) {
            (*handler)[2].for_each([&](TermView argument) {
                require_in_config(!argument.is_record("resource") ||
                                  argument.bytes() == resource.bytes());
            });
        }
    }
    for (const auto* key : {"max_length", "max_bytes", "msg_ttl", "expires"}) {
        fifo::optional_integer(settings.find(key));
    }
}

std::string config_atom(const std::string& name) {
    std::string text = "'";
    for (std::size_t at = 0; at < name.size();) {
        std::uint32_t code = static_cast<unsigned char>(name[at++]);
        code &= code >= 0xF0 ? 0x07U : code >= 0xE0 ? 0x0FU : code >= 0xC0 ? 0x1FU : 0x7FU;
        for (; at < name.size() && is_utf8_continuation(name[at]); ++at) {
            code = code << 6U | (static_cast<unsigned char>(name[at]) & 0x3FU);
        }
        const bool plain = code >= ' ' && code < 0x7F && code != '\'' && code != '\\';
        text += plain ? std::string(1, static_cast<char>(code))
                      : "\\x{" + to_hex(to_big_endian(code, 3)) + "}";
    }
    return text + "'";
}

std::string config_binary(const std::string& bytes) {
    std::vector<std::string> numbers;
    for (const char c : bytes) {
        numbers.push_back(std::to_string(static_cast<unsigned char>(c)));
    }
    return "<<" + joined(numbers, ",") + ">>";
}

std::string config_id(const std::string& server, const std::string& node) {
    return "{" + config_atom(server) + "," + config_atom(node) + "}";
}

std::string server_config(const std::string& uid, const std::string& server,
                          const std::string& node, const std::string& rest) {
    const auto id = config_id(server, node);
    return "#{id => " + id + ",\n  cluster_name => " + config_atom(server) + ",\n  uid => " +
           config_binary(uid) + ",\n  log_init_args => #{uid => " + config_binary(uid) +
           "},\n  initial_members => [" + id + "],\n  " + rest + "}.";
}

}  // namespace

RaServerConfig check_ra_server_config(std::string_view text, const std::string& uid,
                                      const std::string& node) {
    RaServerConfig result;
    result.is_intact = ra_decodes([&] {
        result.term = parse_ra_config(text);
        const auto config = TermView::of_message(result.term);
        const auto id = config_field(config, "id");
        result.server = id[0].atom();
        const auto machine = config_field(config, "machine");
        if (machine[1].is_atom("rabbit_fifo") || machine[2].find("queue_resource")) {
            check_queue_config(config, result);
        } else if (result.server == khepri_server || machine[1].is_atom("khepri_machine")) {
            require_in_config(machine[1].is_atom("khepri_machine") &&
                              config_field(machine[2], "store_id").is_atom(result.server) &&
                              config_field(machine[2], "member").bytes() == id.bytes());
        }
        config_field(config, "initial_members").for_each([&](TermView member) {
            require_in_config(member[0].is_atom(result.server));
            result.members.emplace_back(member[1].atom());
        });
        require_in_config(
            machine.is_record("module") && id[1].is_atom(node) && config.find("cluster_name") &&
            config_field(config, "uid").binary() == uid &&
            config_field(config_field(config, "log_init_args"), "uid").binary() == uid &&
            has_likely_syntax(text, result.server));
    });
    return result;
}

std::string quorum_queue_config(const std::string& uid, const std::string& server,
                                const std::string& node, const QueueName& queue,
                                std::int64_t machine_version) {
    const auto resource =
        "{resource," + config_binary(queue.vhost) + ",queue," + config_binary(queue.name) + "}";
    return server_config(
        uid, server, node,
        "initial_machine_version => " + std::to_string(machine_version) + ",\n  metrics_key => " +
            resource + ",\n  machine => {module,rabbit_fifo,#{name => " + config_atom(server) +
            ",\n    queue_resource => " + resource +
            ",\n    become_leader_handler => {rabbit_quorum_queue,become_leader,[" + resource +
            "]}}}");
}

std::string khepri_config(const std::string& uid, const std::string& node) {
    const std::string server(khepri_server);
    return server_config(uid, server, node,
                         "machine => {module,khepri_machine,#{store_id => " + server +
                             ",member => " + config_id(server, node) + "}}");
}

}  // namespace hot_backup
