#include "sidecar/cli/node_audit.hpp"

#include "erlang_port/shared_port.hpp"
#include "sidecar/base/interrupt.hpp"
#include "sidecar/broker/audit_actor.hpp"
#include "sidecar/broker/fields.hpp"

namespace hot_backup {
namespace {

void warn_of_missing_audit(const std::exception& error, Output& output) {
    output.warning("the node's audit log may lack this command: " + printable(error.what()));
}

}  // namespace

// It looks for the node now, because nothing can be looked up after a signal.
NodeAudit::NodeAudit(const Path& location, const NodeArguments& node, Output& output)
    : output_(output) {
    if (erlang::is_run_by_plugin()) {
        return;
    }
    try {
        broker_ = BrokerRepositories::of_local_node(node.credentials, node.name);
        repository_ = broker_ ? broker_->find_local(location) : std::nullopt;
    } catch (const Error& error) {
        throw_if_interrupted();
        warn_of_missing_audit(error, output_);
    }
}

NodeAudit::~NodeAudit() {
    try {
        send();
    } catch (const std::exception& error) {
        warn_of_missing_audit(error, output_);
    }
}

void NodeAudit::add(const char* action, Subject subject) {
    entries_.emplace_back(action, std::move(subject));
}

void NodeAudit::send() {
    if (!broker_ || !repository_ || entries_.empty()) {
        return;
    }
    erlang::List changes;
    for (const auto& [action, subject] : entries_) {
        RequestFields fields{{"repository", erlang::binary(repository_->location)}};
        for (const auto& [key, text] : subject) {
            fields.emplace_back(key, erlang::binary(replace_invalid_utf8(text)));
        }
        changes.elements.emplace_back(
            make_map({{"action", erlang::atom(action)}, {"subject", make_map(fields)}}));
    }
    const bool is_of_copies = includes_copies_ || repository_->is_copy;
    broker_->ignore_interrupts();
    broker_->ask_member(repository_->node, "record_changes",
                        {{"actor", audit_actor()},
                         {"changes", changes},
                         {"is_of_copies", erlang::atom(is_of_copies ? "true" : "false")}});
}

}  // namespace hot_backup
