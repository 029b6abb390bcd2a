#include "sidecar/transfer/amqp/amqp_target.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/definitions/declaration.hpp"
#include "sidecar/rabbitmq/message/field_bytes.hpp"
#include "sidecar/transfer/amqp/amqp_declaration.hpp"
#include "sidecar/transfer/amqp/amqp_delivery.hpp"

#include <set>

namespace hot_backup {
namespace {

using namespace std::chrono_literals;

constexpr auto poll_interval = 100ms;

// Parses "inequivalent arg 'x-queue-type' ...: received 'classic' but current is 'quorum'", which
// releases word differently. Empty if the refusal has another cause.
std::optional<QueueType> current_type_in(const std::string& refusal) {
    const auto current = refusal.rfind("but current is ");
    if (!refusal.contains("arg 'x-queue-type'") || current == std::string::npos) {
        return {};
    }
    for (const auto type : {QueueType::quorum, QueueType::stream}) {
        if (refusal.find(queue_type_name(type), current) != std::string::npos) {
            return type;
        }
    }
    return QueueType::classic;
}

class AmqpTarget final : public TransferTarget {
public:
    AmqpTarget(AmqpEndpoint endpoint, std::function<void()> interrupt)
        : endpoint_(std::move(endpoint)), interrupt_(std::move(interrupt)) {
        // The cluster names the journal. Its own name would not do: many are rabbit@localhost.
        identity_.node = identity_.cluster = endpoint_.name();
    }

    const NodeIdentity& identity() const override { return identity_; }
    Broker* plugin() override { return nullptr; }

    DefinitionSet read_definitions(const DefinitionScope& scope, const DefinitionSet& backup,
                                   const std::vector<QueueMove>& queues) override {
        DefinitionSet found;
        for (const auto& vhost : scope.vhosts) {
            channel_in(vhost);
            found[{Category::vhosts, {}, vhost}] = {};
        }
        // Any type may be there: the broker tells only when one is declared.
        for (const auto& [key, exchange] : in_category(backup, Category::exchanges)) {
            exchange_types_.insert(text_of(exchange.text, "type"));
        }
        const auto rules = definition_rules();
        const DefinitionWishes widest{
            .keep_dead_lettering = true,
            .whole_vhosts = scope.others ? scope.vhosts : std::set<std::string>()};
        for (const auto& needed :
             compare_definitions(backup, found, queues, rules, widest).findings) {
            const auto ours = backup.find({Category::exchanges, needed.vhost, needed.name});
            if (needed.kind == "exchange" && ours != backup.end() &&
                has_exchange(ours->first.resource())) {
                found.emplace(ours->first, compared(ours->second));
            }
        }
        for (const auto& [from, to] : queues) {
            if (has_queue(to)) {
                found.emplace(queue_key(to),
                              compared_queue(backup.at(queue_key(from)), to.name, rules));
            }
        }
        return found;
    }

    DefinitionRules definition_rules() override {
        DefinitionRules rules;
        rules.rabbitmq = "RabbitMQ " + identity_.rabbitmq_version;
        rules.exchange_types = exchange_types_;
        rules.only_amqp = true;
        rules.version = RabbitmqVersion::of(identity_.rabbitmq_version);
        if (rules.version >= RabbitmqVersion{4, 3, 0}) {
            rules.refused_arguments = {"x-queue-master-locator", "x-queue-version"};
        }
        // Those of classic queues that quorum queues have too, from RabbitMQ 3.10 on.
        rules.quorum_arguments = {"x-dead-letter-exchange",
                                  "x-dead-letter-routing-key",
                                  "x-expires",
                                  "x-max-length",
                                  "x-max-length-bytes",
                                  "x-message-ttl",
                                  "x-overflow",
                                  "x-queue-leader-locator",
                                  "x-queue-type",
                                  "x-single-active-consumer"};
        return rules;
    }

    std::vector<Refusal> declare(const std::vector<erlang::Term>& declarations) override {
        std::vector<Refusal> refusals;
        for (std::size_t n = 0; n < declarations.size(); ++n) {
            const auto& declaration = declarations[n];
            const auto vhost = vhost_of_declaration(declaration);
            if (const auto refusal = send_declaration(channel_in(vhost), declaration)) {
                refusals.push_back({n, refusal->text});
            } else if (declaration.element(0)->is_atom("queue") &&
                       *declaration.element(3) ==
                           erlang::binary(queue_type_name(QueueType::classic))) {
                new_classic_queues_.insert(
                    {vhost, declaration.element(2)->as<erlang::Binary>()->bytes});
            }
        }
        return refusals;
    }

    std::vector<std::optional<Occupancy>> look_at_queues(
        const std::vector<QueueName>& queues) override {
        std::vector<std::optional<Occupancy>> found;
        for (const auto& queue : queues) {
            found.push_back(declare_passively(queue));
        }
        return found;
    }

    void keep_queues(const std::vector<QueueName>& queues) override {
        for (const auto& queue : queues) {
            declare_passively(queue);
        }
    }

    // Other types refuse the two conditions, or ignore them.
    void withdraw_queue(const QueueName& queue) override {
        if (new_classic_queues_.contains(queue)) {
            amqp_queue_delete_t request{};
            request.queue = amqp_bytes_of(queue.name);
            request.if_unused = request.if_empty = 1;
            channel_in(queue.vhost).call(AMQP_QUEUE_DELETE_METHOD, &request);
        }
    }

    std::unique_ptr<QueueDelivery> begin_delivery(const std::string&, const QueueName& queue,
                                                  std::uint64_t position,
                                                  DeliveryCallbacks callbacks) override {
        connect(publisher_, queue.vhost);
        return std::make_unique<AmqpDelivery>(publisher_, accepted_, queue, position,
                                              std::move(callbacks));
    }

    void poll() override {
        interrupt_();
        if (const auto now = std::chrono::steady_clock::now(); now >= next_poll_) {
            next_poll_ = now + poll_interval;
            keep_alive(control_);
            keep_alive(publisher_);
        }
    }

    void on_wait(std::function<void()> chore) override { chore_ = std::move(chore); }

    bool has_queue(const QueueName& queue) { return declare_passively(queue) || may_exist(); }

private:
    // A connection that was lost while it was idle is replaced when it is needed. A delivery that
    // uses it notices by itself.
    static void keep_alive(const std::shared_ptr<AmqpConnection>& connection) {
        try {
            if (connection && connection->usable()) {
                connection->receive(0ms);
            }
        } catch (const Error&) {
            if (connection.use_count() > 1) {
                throw;
            }
        }
    }

    void connect(std::shared_ptr<AmqpConnection>& connection, const std::string& vhost) {
        keep_alive(connection);
        if (connection && connection->usable() && connection->vhost() == vhost) {
            return;
        }
        connection.reset();
        connection = std::make_shared<AmqpConnection>(
            endpoint_, vhost, [this, is_publisher = &connection == &publisher_] {
                interrupt_();
                if (is_publisher) {
                    keep_alive(control_);
                }
                if (chore_) {
                    chore_();
                }
            });
        identity_.rabbitmq_version = connection->server_property("version");
    }

    AmqpConnection& channel_in(const std::string& vhost) {
        connect(control_, vhost);
        if (control_->refusal()) {
            control_->open_channel();
        }
        return *control_;
    }

    // After a passive declaration that was refused. A user may be forbidden to ask.
    bool may_exist() const {
        return control_->refusal() && control_->refusal()->code != AMQP_NOT_FOUND;
    }

    std::optional<Occupancy> declare_passively(const QueueName& queue) {
        auto& connection = channel_in(queue.vhost);
        if (queue.name.size() > longest_short_string) {
            return std::nullopt;
        }
        amqp_queue_declare_t request{};
        request.queue = amqp_bytes_of(queue.name);
        request.passive = 1;
        const auto* reply = static_cast<const amqp_queue_declare_ok_t*>(
            connection.call(AMQP_QUEUE_DECLARE_METHOD, &request));
        return reply == nullptr
                   ? std::nullopt
                   : std::optional(Occupancy{reply->message_count, reply->consumer_count});
    }

    bool has_exchange(const QueueName& exchange) {
        if (exchange.name.size() > longest_short_string) {
            return false;
        }
        amqp_exchange_declare_t request{};
        request.exchange = amqp_bytes_of(exchange.name);
        request.passive = 1;
        return channel_in(exchange.vhost).call(AMQP_EXCHANGE_DECLARE_METHOD, &request) != nullptr ||
               may_exist();
    }

    // Declaring what exists changes nothing, and the broker names the first difference.
    Definition compared(Definition ours) {
        const auto refusal =
            send_declaration(channel_in(vhost_of_declaration(ours.declaration)), ours.declaration);
        ours.verdict = !refusal ? DefinitionVerdict{true, {}}
                       : refusal->code == AMQP_ACCESS_REFUSED
                           ? DefinitionVerdict{true, "not compared: " + refusal->text}
                           : DefinitionVerdict{false, refusal->text};
        return ours;
    }

    Definition compared_queue(Definition ours, const std::string& name,
                              const DefinitionRules& rules) {
        rename_queue(ours.declaration, name);
        const bool is_quorum = queue_type_of(ours) == QueueType::quorum;
        leave_out(ours.declaration,
                  [&](const std::string& key) { return rules.refuses_argument(key, is_quorum); });
        auto theirs = compared(std::move(ours));
        if (const auto type = current_type_in(theirs.verdict->detail)) {
            theirs.text["type"] = queue_type_name(*type);
        }
        return theirs;
    }

    AmqpEndpoint endpoint_;
    std::function<void()> interrupt_;
    std::function<void()> chore_;
    NodeIdentity identity_;
    std::set<std::string> exchange_types_;
    std::set<QueueName> new_classic_queues_;
    AcceptedMessages accepted_;
    // A broker with an alarm reads nothing from a connection that has published, so there are two.
    std::shared_ptr<AmqpConnection> control_;
    std::shared_ptr<AmqpConnection> publisher_;
    std::chrono::steady_clock::time_point next_poll_;
};

QueueName queue_name_in(const std::string& name, const std::optional<std::string>& vhost) {
    if (name.starts_with("%2F/") || name.starts_with("%2f/")) {
        return queue_name_in("/" + name.substr(name.find('/')), vhost);
    }
    if (vhost && name.starts_with(*vhost + "/")) {
        return {*vhost, name.substr(vhost->size() + 1)};
    }
    if (vhost && name.starts_with("//")) {
        throw Error(ErrorCode::usage,
                    "--queue " + name + " is in the default vhost, not in vhost " + *vhost,
                    "Name the queue without its vhost.");
    }
    const auto slash = name.find('/', 1);
    if (vhost || slash == std::string::npos) {
        return {vhost.value_or("/"), name};
    }
    return {name.substr(0, slash), name.substr(slash + 1)};
}

}  // namespace

std::unique_ptr<TransferTarget> make_amqp_target(AmqpEndpoint endpoint,
                                                 std::function<void()> interrupt) {
    return std::make_unique<AmqpTarget>(std::move(endpoint), std::move(interrupt));
}

QueueName find_amqp_queue(TransferTarget& target, const std::string& name,
                          const std::optional<std::string>& vhost) {
    const auto queue = queue_name_in(name, vhost);
    if (queue.name.empty() || !dynamic_cast<AmqpTarget&>(target).has_queue(queue)) {
        throw Error(ErrorCode::usage, target.identity().node + " has no " + describe(queue),
                    "Declare it first. Over AMQP, use the exact queue name, not a pattern.");
    }
    return queue;
}

}  // namespace hot_backup
