#include "sidecar/backup/synthesized_metadata.hpp"

#include "erlang_port/external_term.hpp"
#include "sidecar/definitions/snapshot_reader.hpp"
#include "sidecar/repository/stored_snapshot.hpp"

#include <array>
#include <set>

namespace hot_backup {
namespace {

constexpr std::string_view vhost_table = "rabbit_vhost";
constexpr std::string_view exchange_table = "rabbit_durable_exchange";
constexpr std::string_view queue_table = "rabbit_durable_queue";

struct StandardExchange {
    std::string_view name;
    std::string_view type;
    bool internal = false;
};
constexpr std::array standard_exchanges{
    StandardExchange{"", "direct"},           StandardExchange{"amq.direct", "direct"},
    StandardExchange{"amq.fanout", "fanout"}, StandardExchange{"amq.headers", "headers"},
    StandardExchange{"amq.match", "headers"}, StandardExchange{"amq.rabbitmq.trace", "topic", true},
    StandardExchange{"amq.topic", "topic"},
};

erlang::Term resource_term(std::string_view vhost, std::string_view kind, std::string_view name) {
    using namespace erlang;
    return tuple({atom("resource"), binary(vhost), atom(kind), binary(name)});
}

erlang::Term vhost_record(std::string_view vhost) {
    using namespace erlang;
    return tuple({atom(vhost_table), binary(vhost), list({}), map({})});
}

erlang::Term exchange_record(std::string_view vhost, const StandardExchange& exchange) {
    using namespace erlang;
    constexpr std::size_t size = 12;
    std::vector fields{atom(exchange_table),
                       resource_term(vhost, "exchange", exchange.name),
                       atom(exchange.type),
                       atom("true"),   // durable
                       atom("false"),  // auto_delete
                       atom(exchange.internal ? "true" : "false"),
                       list({})};
    fields.resize(size, atom("undefined"));
    return tuple(std::move(fields));
}

erlang::Term arguments_term(const FoundQueue& queue) {
    using namespace erlang;
    std::vector<Term> rows;
    if (queue.type != QueueType::classic) {
        rows.push_back(
            tuple({binary("x-queue-type"), atom("longstr"), binary(queue_type_name(queue.type))}));
    }
    if (queue.max_priority) {
        rows.push_back(tuple({binary("x-max-priority"), atom("long"), Term(*queue.max_priority)}));
    }
    return list(std::move(rows));
}

erlang::Term queue_record(const FoundQueue& queue, const std::string& node) {
    using namespace erlang;
    constexpr std::size_t type_position = 19;
    std::vector fields{
        atom(queue_table),     resource_term(queue.name.vhost, "queue", queue.name.name),
        atom("true"),                                                    // durable
        atom("false"),                                                   // auto_delete
        atom("none"),                                                    // exclusive_owner
        arguments_term(queue), tuple({atom("undefined"), atom(node)})};  // its process
    fields.resize(type_position, atom("undefined"));
    fields.push_back(atom(queue_type_module(queue.type)));
    fields.push_back(queue.type == QueueType::stream ? map({{"name", binary(queue.stream)}})
                                                     : map({}));
    return tuple(std::move(fields));
}

}  // namespace

void write_synthesized_metadata(BackupWriter& writer, const std::vector<FoundQueue>& queues,
                                Summary& summary) {
    std::set<std::string_view> vhosts;
    for (const auto& queue : queues) {
        vhosts.insert(queue.name.vhost);
    }
    auto snapshot = writer.add_file(std::string(snapshot_path), "metadata");
    const auto write = [&](erlang::Term record) {
        std::string payload;
        erlang::encode_message(erlang::list({std::move(record)}), payload);
        snapshot.append(chunk_header(payload) + payload);
        ++summary.metadata.messages;
        ++summary.metadata.items;
    };
    for (const auto vhost : vhosts) {
        write(vhost_record(vhost));
    }
    for (const auto vhost : vhosts) {
        for (const auto& exchange : standard_exchanges) {
            write(exchange_record(vhost, exchange));
        }
    }
    for (const auto& queue : queues) {
        write(queue_record(queue, summary.node));
    }
    snapshot.close();
    summary.metadata.tables = {std::string(vhost_table), std::string(exchange_table),
                               std::string(queue_table)};
    summary.counts = {.vhosts = vhosts.size(),
                      .queues = queues.size(),
                      .exchanges = vhosts.size() * standard_exchanges.size()};
}

}  // namespace hot_backup
