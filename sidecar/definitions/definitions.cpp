#include "sidecar/definitions/definitions.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/rabbitmq_version.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/definitions/amqp_table.hpp"
#include "sidecar/definitions/json_writer.hpp"
#include "sidecar/definitions/records.hpp"

#include <array>
#include <ostream>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

namespace hot_backup {
namespace {

using erlang::Term;

// Writes definitions, one at a time. The queues and exchanges come before the bindings, which are
// left out with them.
class DefinitionsWriter {
public:
    struct Section {
        Category category;
        void (DefinitionsWriter::*write_one)(const Term&);
    };
    // In the order of the document, which is that of Category.
    static constexpr std::array<Section, 10> sections() {
        return {{{Category::users, &DefinitionsWriter::user},
                 {Category::vhosts, &DefinitionsWriter::vhost},
                 {Category::permissions, &DefinitionsWriter::permission},
                 {Category::topic_permissions, &DefinitionsWriter::topic_permission},
                 {Category::parameters, &DefinitionsWriter::parameter},
                 {Category::global_parameters, &DefinitionsWriter::global_parameter},
                 {Category::policies, &DefinitionsWriter::policy},
                 {Category::queues, &DefinitionsWriter::queue},
                 {Category::exchanges, &DefinitionsWriter::exchange},
                 {Category::bindings, &DefinitionsWriter::binding}}};
    }

    // RabbitMQ 3.8 imports nothing but a string of tags; later versions take both
    // (tag_list_from/1).
    explicit DefinitionsWriter(const DefinitionsHeader& header)
        : json_(text_),
          tags_as_string_(header.rabbitmq_version.starts_with("3.8.")),
          with_internal_exchanges_(header.internal_exchanges),
          with_non_durable_exchanges_(header.non_durable_exchanges),
          with_log_exchange_(RabbitmqVersion::of(header.rabbitmq_version) >=
                             RabbitmqVersion{4, 2, 4}) {}

    // The definition, valid until the next call; empty when the record is none. Throws
    // UnknownShape.
    std::string_view write(const Section& section, const Term& record) {
        text_.clear();
        json_.reset();
        (this->*section.write_one)(record);
        return text_;
    }

    DefinitionsReport report() const { return {json_.replaced_strings()}; }

private:
    void user(const Term& record) {
        const auto user = user_of(record);
        json_.begin_object();
        member("name", user.name);
        member("password_hash", to_base64(user.password_hash));
        member("hashing_algorithm", user.hashing_algorithm);
        tags(user.tags);
        if (user.limits != nullptr) {
            json_.key("limits");
            json_.object(*user.limits);
        }
        json_.end_object();
    }

    void tags(const std::vector<std::string_view>& tags) {
        json_.key("tags");
        if (tags_as_string_) {
            std::string joined;
            for (const auto tag : tags) {
                joined.append(joined.empty() ? "" : ",").append(tag);
            }
            json_.string(joined);
            return;
        }
        json_.begin_array();
        for (const auto tag : tags) {
            json_.string(tag);
        }
        json_.end_array();
    }

    void vhost(const Term& record) {
        const auto vhost = vhost_of(record);
        json_.begin_object();
        member("name", vhost.name);
        json_.key("limits");
        json_.object(vhost.limits != nullptr ? *vhost.limits : Term());
        json_.key("metadata");
        json_.object(importable_metadata(vhost));
        json_.end_object();
    }

    void permission(const Term& record) {
        const auto permission = permission_of(record);
        json_.begin_object();
        member("user", permission.user);
        member("vhost", permission.vhost);
        member("configure", permission.configure);
        member("write", permission.write);
        member("read", permission.read);
        json_.end_object();
    }

    void topic_permission(const Term& record) {
        const auto permission = topic_permission_of(record);
        json_.begin_object();
        member("user", permission.user);
        member("vhost", permission.vhost);
        member("exchange", permission.exchange);
        member("write", permission.write);
        member("read", permission.read);
        json_.end_object();
    }

    void parameter(const Term& record) {
        const auto parameter = parameter_of(record);
        // Marks of an exchange's deletion under way and of imported definitions
        // (rabbit_exchange.erl, rabbit_definitions_hashing.erl).
        if (parameter.component == "exchange-delete-in-progress" ||
            parameter.component == "imported_definition_hash_value") {
            return;
        }
        json_.begin_object();
        member("vhost", parameter.vhost);
        member("component", parameter.component);
        member("name", parameter.name);
        json_.key("value");
        json_.object(*parameter.value);
        json_.end_object();
    }

    void global_parameter(const Term& record) {
        const auto parameter = global_parameter_of(record);
        // rabbit_definitions:is_internal_parameter/1, rabbit_definitions_hashing.erl.
        if (parameter.name.starts_with("internal") ||
            parameter.name == "imported_definition_hash_value") {
            return;
        }
        // Backup settings and a standby's state describe that broker alone.
        if (parameter.name == "hot_backup" || parameter.name.starts_with("hot_backup_standby")) {
            return;
        }
        json_.begin_object();
        member("name", parameter.name);
        json_.key("value");
        json_.term(*parameter.value);
        json_.end_object();
    }

    void policy(const Term& record) {
        const auto policy = policy_of(record);
        json_.begin_object();
        member("vhost", policy.vhost);
        member("name", policy.name);
        member("pattern", *policy.pattern);
        member("apply-to", *policy.apply_to);
        json_.key("definition");
        json_.object(*policy.definition);
        member("priority", *policy.priority);
        json_.end_object();
    }

    void queue(const Term& record) {
        const auto queue = queue_of(record);
        if (!queue.is_lasting()) {
            leave_out(queue.resource);
            return;
        }
        json_.begin_object();
        member("name", queue.resource.name);
        member("vhost", queue.resource.vhost);
        member("type", queue.type.name());
        member("durable", queue.durable);
        member("auto_delete", queue.auto_delete);
        arguments(*queue.arguments);
        json_.end_object();
    }

    void exchange(const Term& record) {
        const auto exchange = exchange_of(record);
        if (!exchange.durable && !with_non_durable_exchanges_) {
            leave_out(exchange.resource);
            return;
        }
        // rabbit_definitions:list_exchanges/0. Their bindings are exported all the same.
        const auto& name = exchange.resource.name;
        const bool hidden = exchange.internal && !with_internal_exchanges_;
        if ((hidden || name.empty() || name.starts_with("amq.")) &&
            !(with_log_exchange_ && name == "amq.rabbitmq.log")) {
            return;
        }
        json_.begin_object();
        member("name", exchange.resource.name);
        member("vhost", exchange.resource.vhost);
        member("type", exchange.type);
        member("durable", exchange.durable);
        member("auto_delete", exchange.auto_delete);
        if (with_internal_exchanges_) {
            member("internal", exchange.internal);
        }
        arguments(*exchange.arguments);
        json_.end_object();
    }

    void binding(const Term& record) {
        const auto binding = binding_of(record);
        // Every queue is bound to the default exchange; databases older than 3.8 store that
        // (rabbit_binding:list_explicit/0).
        if (binding.source.name.empty() || is_left_out(binding.source) ||
            is_left_out(binding.destination)) {
            return;
        }
        json_.begin_object();
        member("source", binding.source.name);
        member("vhost", binding.source.vhost);
        member("destination", binding.destination.name);
        member("destination_type", binding.destination.kind);
        member("routing_key", binding.routing_key);
        arguments(*binding.arguments);
        json_.end_object();
    }

    void arguments(const Term& arguments) {
        json_.key("arguments");
        write_amqp_table(json_, arguments);
    }

    void member(std::string_view key, std::string_view value) {
        json_.key(key);
        json_.string(value);
    }
    void member(std::string_view key, bool value) {
        json_.key(key);
        json_.boolean(value);
    }
    void member(std::string_view key, const Term& value) {
        json_.key(key);
        json_.term(value);
    }

    // Names hold any byte, so only the length tells where one ends.
    static std::string identity_of(const Resource& resource) {
        return std::string(resource.kind) + std::to_string(resource.vhost.size()) + ':' +
               std::string(resource.vhost) + std::string(resource.name);
    }

    void leave_out(const Resource& resource) { left_out_.insert(identity_of(resource)); }

    bool is_left_out(const Resource& resource) const {
        return !left_out_.empty() && left_out_.contains(identity_of(resource));
    }

    std::string text_;  // of the definition at hand; empty when it is left out
    JsonWriter json_;
    const bool tags_as_string_;
    const bool with_internal_exchanges_;
    const bool with_non_durable_exchanges_;
    const bool with_log_exchange_;
    std::unordered_set<std::string> left_out_;
};

// RabbitMQ stops an import at a binding whose queue or exchange is missing.
void throw_if_dangling(const Term& record, const SkippedRecords& skipped) {
    const auto binding = binding_of(record);
    for (const auto& end : {binding.source, binding.destination}) {
        const auto category = end.kind == "queue" ? Category::queues : Category::exchanges;
        if (contains_record(skipped, category, std::string(end.vhost), std::string(end.name))) {
            throw UnknownShape("its " + std::string(end.kind) + " is skipped");
        }
    }
}

}  // namespace

DefinitionsReport write_definitions(Snapshot& snapshot, const DefinitionsHeader& header,
                                    std::ostream& out) {
    std::string version;
    JsonWriter(version).string(header.rabbitmq_version);
    out << R"({"rabbit_version":)" << version << R"(,"rabbitmq_version":)" << version;
    DefinitionsWriter writer(header);
    std::vector<RemovedSettings> removed;
    for (const auto& section : DefinitionsWriter::sections()) {
        out << ",\"" << name_of(section.category) << "\":[";
        const char* before = "\n";
        const char* after = "";
        snapshot.for_each(section.category, [&](const Term& record) {
            auto definition = writer.write(section, record);
            const auto cleaned = without_removed_settings(section.category, definition);
            if (cleaned) {
                removed.push_back(cleaned->removed);
                definition = header.for_rabbitmq_4 ? cleaned->text : definition;
            }
            if (definition.empty()) {
                return;
            }
            if (section.category == Category::bindings && !snapshot.skipped().empty()) {
                throw_if_dangling(record, snapshot.skipped());
            }
            out << before << definition;
            before = ",\n";
            after = "\n";
        });
        out << after << ']';
    }
    if (!(out << '}').flush()) {
        throw Error(
            ErrorCode::failed, "cannot write the definitions to the output",
            "Check the free disk space, and that the process reading the output is still running.");
    }
    auto report = writer.report();
    report.removed_settings = std::move(removed);
    return report;
}

void for_each_definition(Snapshot& snapshot, const DefinitionsHeader& header,
                         const ConsumeDefinition& consume) {
    DefinitionsWriter writer(header);
    for (const auto& section : DefinitionsWriter::sections()) {
        snapshot.for_each(section.category, [&](const Term& record) {
            if (const auto definition = writer.write(section, record); !definition.empty()) {
                consume(section.category, definition, record);
            }
        });
    }
}

void find_uninterpretable(const Item& item, const DefinitionsHeader& header,
                          SkippedRecords& found) {
    if (item.kind != Item::Kind::record || item.category == Category::other) {
        return;
    }
    const auto section = DefinitionsWriter::sections().at(static_cast<std::size_t>(item.category));
    DefinitionsWriter writer(header);
    for_each_record(item, [&](const Term& record) {
        try {
            writer.write(section, record);
        } catch (const UnknownShape& error) {
            found.insert(skipped_record(item.category, record, error));
        }
    });
}

}  // namespace hot_backup
