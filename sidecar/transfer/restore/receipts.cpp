#include "sidecar/transfer/restore/receipts.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/broker/fields.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

std::string receipt_key(const QueueName& queue) {
    return checksum(checksum(queue.vhost).hex() + queue.name).hex().substr(0, 16);
}

std::vector<std::string> exchange_receipts(Broker& broker, const std::string& line) {
    const auto answer = broker.call("receipts", make_map({{"add", erlang::binary(line)}}),
                                    std::chrono::seconds(30));
    return MapFields("answer to receipts", answer).texts("files");
}

Timestamp receipt_time(const Json& microseconds) {
    return Timestamp(std::chrono::microseconds(microseconds.get<std::int64_t>()));
}

Receipt receipt_of(const Json& fields) {
    Receipt receipt{.time = receipt_time(fields.at(0)), .is_proven = fields.at(2)};
    if (!fields.at(1).is_null()) {
        receipt.messages = fields.at(1).get<std::uint64_t>();
    }
    if (fields.size() > 3) {
        receipt.event =
            UndoneEvent{fields.at(3), receipt_time(fields.at(4)), receipt_time(fields.at(5)),
                        fields.size() > 6 && fields.at(6) == true};
    }
    return receipt;
}

}  // namespace

Receipts::Receipts(Broker& broker) : Receipts(exchange_receipts(broker, "")) {}

Receipts::Receipts(const std::vector<std::string>& files) {
    std::map<std::string, std::map<std::string, Receipt>> by_job;
    for (std::string_view rest : files) {
        while (!rest.empty()) {
            const auto text = rest.substr(0, rest.find('\n', 1));
            rest.remove_prefix(text.size());
            try {
                const auto line = Json::parse(text);
                std::map<std::string, Receipt> queues;
                for (const auto& [key, fields] : line.at("queues").items()) {
                    queues[key] = receipt_of(fields);
                }
                if (const std::string job = line.at("job");
                    line.at("final") == true || !by_job.contains(job)) {
                    by_job[job] = std::move(queues);
                }
            } catch (const Json::exception&) {
                continue;
            }
        }
    }
    for (const auto& [job, queues] : by_job) {
        for (const auto& [key, receipt] : queues) {
            by_queue_[key].push_back(receipt);
        }
    }
}

std::vector<Receipt> Receipts::of(const QueueName& queue) const {
    const auto found = by_queue_.find(receipt_key(queue));
    auto receipts = found != by_queue_.end() ? found->second : std::vector<Receipt>();
    std::ranges::sort(receipts, {}, &Receipt::time);
    return receipts;
}

std::string receipt_line(const std::string& job, bool is_final,
                         const std::map<QueueName, Receipt>& receipts) {
    const auto number = [](Timestamp time) { return time.time_since_epoch().count(); };
    auto queues = Json::object();
    for (const auto& [queue, receipt] : receipts) {
        Json fields{number(receipt.time), receipt.messages ? Json(*receipt.messages) : Json(),
                    receipt.is_proven};
        if (const auto& event = receipt.event) {
            fields.insert(fields.end(), {event->id, number(event->from), number(event->to)});
            if (event->is_discard) {
                fields.push_back(true);
            }
        }
        queues[receipt_key(queue)] = std::move(fields);
    }
    // The line feed comes first, and so ends a line that was cut off.
    return '\n' + to_line(Json{{"job", job}, {"final", is_final}, {"queues", queues}});
}

void add_receipt_line(Broker& broker, const std::string& line) {
    exchange_receipts(broker, line);
}

}  // namespace hot_backup
