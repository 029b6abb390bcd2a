#include "sidecar/transfer/restore/pending_files.hpp"

#include "sidecar/base/text.hpp"
#include "sidecar/rabbitmq/data_files.hpp"
#include "sidecar/rabbitmq/queue/classic_format.hpp"
#include "sidecar/storage/target_file.hpp"

#include <fcntl.h>

#include <array>

namespace hot_backup {
namespace {

constexpr const char* pending_plan_file = "plan.json";

// A record has the transient flag, these times (0: none), these fields and the stored form (empty:
// none), each after its size. Numbers have 64 bits, and are big-endian.
constexpr std::array pending_times{&Message::received, &Message::enqueued, &Message::expires};
constexpr std::array pending_fields{&Message::exchange, &Message::routing_key, &Message::properties,
                                    &Message::body};

void append_pending_number(std::string& record, std::uint64_t number) {
    for (int shift = 56; shift >= 0; shift -= 8) {
        record += static_cast<char>(number >> shift);
    }
}

void append_pending_bytes(std::string& record, std::string_view bytes) {
    append_pending_number(record, bytes.size());
    record += bytes;
}

std::string pending_bytes_of(const Json& json) {
    return from_base64(json.get<std::string>()).value();
}

Json pending_queue_json(const PendingQueue& queue) {
    Json json{{"queue", pending_name_json(queue.name)},
              {"is_replicated", queue.is_replicated},
              {"may_drop_overdue", queue.may_drop_overdue},
              {"had_consumers", queue.had_consumers}};
    if (const auto& route = queue.dead_lettering) {
        json["exchange"] = to_base64(route->exchange.value_or(""));
        if (route->routing_key) {
            json["routing_key"] = to_base64(*route->routing_key);
        }
    }
    return json;
}

PendingQueue pending_queue_of(const Json& json) {
    PendingQueue queue{pending_name_of(json.at("queue")), json.at("is_replicated"),
                       json.at("may_drop_overdue")};
    queue.had_consumers = json.at("had_consumers");
    if (json.contains("exchange")) {
        queue.dead_lettering = Rerouting{.exchange = pending_bytes_of(json.at("exchange")),
                                         .expired_in = queue.name.name};
        if (json.contains("routing_key")) {
            queue.dead_lettering->routing_key = pending_bytes_of(json.at("routing_key"));
        }
    }
    return queue;
}

}  // namespace

Json pending_name_json(const QueueName& queue) {
    return Json::array({to_base64(queue.vhost), to_base64(queue.name)});
}

QueueName pending_name_of(const Json& json) {
    return {pending_bytes_of(json.at(0)), pending_bytes_of(json.at(1))};
}

Path PendingFiles::file_of(const QueueName& queue, std::string_view extension) const {
    return directory_ /
           (hashed_directory_name(pending_name_json(queue).dump()) + std::string(extension));
}

std::optional<PendingPlan> PendingFiles::read_plan() const {
    if (!is_there(directory_ / pending_plan_file)) {
        return std::nullopt;
    }
    const auto json = Json::parse(read_target(directory_ / pending_plan_file));
    PendingPlan plan{json.at("backup"), json.at("rabbitmq_version")};
    json.at("problems").get_to(plan.problems);
    for (const auto& queue : json.at("queues")) {
        plan.queues.push_back(pending_queue_of(queue));
    }
    for (const auto& levels : json.at("chains")) {
        auto& chain = plan.chains.emplace_back();
        for (const auto& level : levels) {
            chain.push_back({pending_name_of(level.at("queue")), level.at("ttl")});
        }
    }
    for (const auto& entry : json.at("members")) {
        entry.at("nodes").get_to(plan.members[pending_name_of(entry.at("queue"))]);
    }
    return plan;
}

void PendingFiles::write_plan(const PendingPlan& plan) const {
    Json json{{"backup", plan.backup},     {"rabbitmq_version", plan.rabbitmq_version},
              {"problems", plan.problems}, {"queues", Json::array()},
              {"chains", Json::array()},   {"members", Json::array()}};
    for (const auto& queue : plan.queues) {
        json["queues"].push_back(pending_queue_json(queue));
    }
    for (const auto& chain : plan.chains) {
        auto levels = Json::array();
        for (const auto& level : chain) {
            levels.push_back({{"queue", pending_name_json(level.queue)}, {"ttl", level.ttl}});
        }
        json["chains"].push_back(std::move(levels));
    }
    for (const auto& [queue, nodes] : plan.members) {
        json["members"].push_back({{"queue", pending_name_json(queue)}, {"nodes", nodes}});
    }
    replace(directory_ / pending_plan_file, json);
}

void PendingFiles::replace(const Path& file, const Json& content) const {
    const Path temporary = file.native() + std::string(temporary_suffix);
    write_at(open_target(temporary, O_WRONLY | O_CREAT | O_TRUNC),
             content.dump(-1, ' ', false, Json::error_handler_t::replace), 0, temporary);
    sync_target(temporary);
    if (::rename(temporary.c_str(), file.c_str()) != 0) {
        throw target_error(errno, "replace", file);
    }
    sync_target(directory_);
}

void PendingFiles::remove_messages() const {
    remove_tree(directory_ / pending_plan_file);
    for (const auto& entry : std::filesystem::directory_iterator(directory_)) {
        if (entry.path().filename() != held_links_file) {
            remove_tree(entry.path());
        }
    }
}

std::unique_ptr<MessageSource> PendingFiles::open(const QueueName& queue, const Poll&) {
    return std::make_unique<PendingReader>(messages_of(queue));
}

PendingWriter::PendingWriter(Path path)
    : path_(std::move(path)), file_(open_target(path_, O_WRONLY | O_CREAT | O_EXCL)) {}

void PendingWriter::add(const Message& message, bool is_transient) {
    constexpr std::size_t buffer_limit = std::size_t{1} << 20;
    append_pending_number(buffer_, is_transient ? 1 : 0);
    for (const auto time : pending_times) {
        append_pending_number(buffer_, (message.*time).value_or(0));
    }
    for (const auto field : pending_fields) {
        append_pending_bytes(buffer_, message.*field);
    }
    append_pending_bytes(buffer_, message.stored ? message.stored->bytes : std::string_view());
    if (buffer_.size() >= buffer_limit) {
        flush();
    }
}

void PendingWriter::flush() {
    write_at(file_, buffer_, size_, path_);
    size_ += buffer_.size();
    buffer_.clear();
}

PendingReader::PendingReader(Path path)
    : path_(std::move(path)),
      file_(path_, std::ios::binary),
      left_(is_there(path_) ? std::filesystem::file_size(path_) : 0) {}

std::optional<Message> PendingReader::next() {
    if (left_ == 0) {
        return std::nullopt;
    }
    ++number_;
    is_transient_ = take_number() != 0;
    Message message;
    for (const auto time : pending_times) {
        if (const auto value = take_number(); value != 0) {
            message.*time = value;
        }
    }
    for (const auto field : pending_fields) {
        message.*field = take(take_number());
    }
    if (auto stored = take(take_number()); !stored.empty()) {
        message.stored = StoredForm{.bytes = std::move(stored)};
    }
    return message;
}

std::string PendingReader::take(std::uint64_t size) {
    std::string bytes(std::min(size, left_), '\0');
    if (size > left_ || !file_.read(bytes.data(), std::ssize(bytes))) {
        throw Error(ErrorCode::damaged, path_.string() + " is truncated or unreadable");
    }
    left_ -= size;
    return bytes;
}

std::uint64_t PendingReader::take_number() {
    std::uint64_t number = 0;
    for (const char byte : take(sizeof number)) {
        number = number << 8U | static_cast<unsigned char>(byte);
    }
    return number;
}

}  // namespace hot_backup
