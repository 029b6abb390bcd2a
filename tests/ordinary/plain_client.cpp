#include "tests/ordinary/plain_client.hpp"

namespace ordinary {

PlainClient::PlainClient(PlainQueue queue, const harness::Broker& node)
    : queue_(std::move(queue)), node_(node) {
    const std::string type = queue_.is_quorum ? "quorum" : "classic";
    harness::AmqpClient(node.amqp_port())
        .declare_queue(queue_.name, {.arguments = {{"x-queue-type", {type}}}});
    connect();
}

Confirmations PlainClient::unprocessed() {
    const std::lock_guard lock(mutex_);
    return confirmed_;
}

void PlainClient::tick() {
    constexpr std::size_t most_unconfirmed = 20;
    const std::lock_guard lock(mutex_);
    if (!client_) {
        return;
    }
    ++ticks_;
    if (unconfirmed_.size() < most_unconfirmed) {
        const auto body = queue_.name + '-' + std::to_string(ticks_);
        unconfirmed_[client_->send("", queue_.name, body, {.persistent = queue_.is_persistent})] =
            body;
    }
    while (const auto event = client_->next_event(std::chrono::milliseconds(5))) {
        if (const auto* delivery = std::get_if<harness::Delivery>(&*event)) {
            held_.push_back(*delivery);
        } else {
            confirm(std::get<harness::Confirm>(*event));
        }
    }
    // The newest are those that a wrong figure would lose, so they must stay unprocessed.
    if (held_.size() > 200 || (held_.size() > 20 && ticks_ % 2 == 0)) {
        confirmed_.erase(held_.front().body);
        client_->acknowledge(held_.front().tag);
        held_.pop_front();
    }
}

void PlainClient::confirm(const harness::Confirm& confirm) {
    std::erase_if(unconfirmed_, [&](const auto& message) {
        const auto& [number, body] = message;
        const bool is_meant =
            confirm.multiple ? number <= confirm.number : number == confirm.number;
        if (is_meant && !confirm.refused) {
            confirmed_[body] = std::chrono::steady_clock::now();
        }
        return is_meant;
    });
}

void PlainClient::disconnect() {
    const std::lock_guard lock(mutex_);
    client_->abandon();
    client_.reset();
    unconfirmed_.clear();
    held_.clear();
}

void PlainClient::reconnect() {
    const std::lock_guard lock(mutex_);
    if (!queue_.is_quorum && !queue_.is_persistent) {
        confirmed_.clear();
    }
    connect();
}

void PlainClient::connect() {
    client_.emplace(node_.amqp_port());
    if (queue_.has_worker) {
        client_->consume(queue_.name, 0);
    }
}

}  // namespace ordinary
