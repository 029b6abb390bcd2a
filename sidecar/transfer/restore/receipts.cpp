#include "sidecar/transfer/restore/receipts.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/file_text.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/broker/fields.hpp"
#include "sidecar/storage/object/object_cache.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

namespace hot_backup {
namespace {

std::string receipt_key(const QueueName& queue) {
    return checksum(checksum(queue.vhost).hex() + queue.name).hex().substr(0, 16);
}

erlang::Map exchange_receipts(Broker& broker, const std::string& line) {
    return broker.call("receipts", make_map({{"add", erlang::binary(line)}}),
                       std::chrono::seconds(30));
}

std::optional<Path> local_receipts_file(const TransferTarget& target) {
    const auto cache = configured_cache_directory();
    if (!cache) {
        return std::nullopt;
    }
    return *cache / "receipts" / checksum(target.identity().cluster).hex();
}

Json delivery_json(const DeliveryRecord& delivery) {
    return {delivery.selection, delivery.backup, delivery.arrivals.first, delivery.arrivals.last,
            delivery.consumed,  delivery.queue,  delivery.is_declared};
}

DeliveryRecord delivery_of(const Json& fields) {
    return {fields.at(0), fields.at(1), {fields.at(2), fields.at(3)},
            fields.at(4), fields.at(5), fields.at(6)};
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

Receipts::Receipts(Broker& broker) {
    const auto answer = exchange_receipts(broker, "");
    const MapFields fields("answer to receipts", answer);
    parse(fields.texts("files"));
    for (const auto& item : fields.maps("consumed")) {
        consumed_[{item.text("vhost"), item.text("name")}] += item.count("messages");
    }
}

Receipts Receipts::read(TransferTarget& target) {
    if (target.plugin() != nullptr) {
        return Receipts(*target.plugin());
    }
    const auto file = local_receipts_file(target);
    return file ? Receipts(std::vector{text_of_file(*file)}) : Receipts();
}

Receipts::Receipts(const std::vector<std::string>& files) {
    parse(files);
}

void Receipts::parse(const std::vector<std::string>& files) {
    std::map<std::string, std::map<std::string, Receipt>> by_job;
    for (std::string_view rest : files) {
        while (!rest.empty()) {
            const auto text = rest.substr(0, rest.find('\n', 1));
            rest.remove_prefix(text.size());
            try {
                const auto line = Json::parse(text);
                std::map<std::string, Receipt> queues;
                for (const auto& [key, fields] : line.at("queues").items()) {
                    auto& receipt = queues[key] = receipt_of(fields);
                    if (line.contains("deliveries")) {
                        receipt.delivery = delivery_of(line.at("deliveries").at(key));
                        receipt.job = {line.at("task"), line.at("source"), line.at("target")};
                    }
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
            newest_ = std::max(newest_, receipt.time);
        }
    }
}

std::vector<Receipt> Receipts::of(const QueueName& queue) const {
    const auto found = by_queue_.find(receipt_key(queue));
    auto receipts = found != by_queue_.end() ? found->second : std::vector<Receipt>();
    std::ranges::sort(receipts, {}, &Receipt::time);
    return receipts;
}

std::uint64_t Receipts::consumed(const QueueName& queue) const {
    const auto found = consumed_.find(queue);
    return found != consumed_.end() ? found->second : 0;
}

// No queue's name begins with "amq.", except those that the broker generates.
QueueName receipt_name_of_exchange(const QueueName& exchange) {
    return {exchange.vhost, "amq.exchange " + exchange.name};
}

std::string receipt_target(const NodeIdentity& target) {
    return target.data.id.empty() ? "" : target.data.id + ' ' + target.data.timeline;
}

std::string receipt_line(const std::string& job, bool is_final,
                         const std::map<QueueName, Receipt>& receipts) {
    const auto number = [](Timestamp time) { return time.time_since_epoch().count(); };
    auto queues = Json::object();
    auto deliveries = Json::object();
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
        deliveries[receipt_key(queue)] = delivery_json(receipt.delivery);
    }
    const auto shared = receipts.empty() ? ReceiptJob() : receipts.begin()->second.job;
    // The line feed comes first, and so ends a line that was cut off.
    return '\n' + to_line(Json{{"job", job},
                               {"final", is_final},
                               {"queues", queues},
                               {"deliveries", deliveries},
                               {"task", shared.task},
                               {"source", shared.source},
                               {"target", shared.target}});
}

void add_receipt_line(TransferTarget& target, const std::string& line) {
    if (target.plugin() != nullptr) {
        exchange_receipts(*target.plugin(), line);
    } else if (const auto file = local_receipts_file(target)) {
        // Like any cache, it may be read-only.
        std::error_code ignored;
        std::filesystem::create_directories(file->parent_path(), ignored);
        std::ofstream(*file, std::ios::app) << line;
    }
}

}  // namespace hot_backup
