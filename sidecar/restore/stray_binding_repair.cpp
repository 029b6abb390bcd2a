#include "sidecar/restore/stray_binding_repair.hpp"

#include "sidecar/definitions/stray_bindings.hpp"
#include "sidecar/rabbitmq/mnesia_log.hpp"
#include "sidecar/storage/target_file.hpp"

#include <string_view>

namespace hot_backup {
namespace {

using erlang::atom;
using erlang::Term;

constexpr std::string_view routes = "rabbit_durable_route";

// A table as Mnesia loads it.
class Table {
public:
    Table(std::string_view name, Category category, StrayBindings& strays)
        : name_(name), category_(category), strays_(strays) {}

    void replay(const Path& directory) {
        const std::string file(name_);
        read_mnesia_log(directory / (file + ".DCD"), [&](const Term& record) {
            if (!record.element(0)->is_atom("log_header")) {
                strays_.write(category_, record);
            }
        });
        read_mnesia_log(directory / (file + ".DCL"),
                        [&](const Term& operation) { carry_out(operation, true); });
        for (const char* const log : {"PREVIOUS.LOG", "LATEST.LOG"}) {
            read_mnesia_log(directory / log, [&](const Term& entry) { commit(entry); });
        }
    }

private:
    // `{commit, Node, Decision, RamCopies, DiscCopies, DiscOnlyCopies, Ext, SchemaOps}`.
    void commit(const Term& entry) {
        const Term* const operations =
            entry.element(0) != nullptr && entry.element(0)->is_atom("commit") ? entry.element(4)
                                                                               : nullptr;
        if (operations == nullptr || operations->as<erlang::List>() == nullptr) {
            return;
        }
        for (const Term& operation : operations->as<erlang::List>()->elements) {
            carry_out(operation, entry.element(2)->is_atom("presume_commit"));
        }
    }

    // `{{Table, Key}, Record, Operation}`. Whether a transaction of several nodes was committed is
    // not certain here: then an exchange that it deletes counts as there, and its bindings stay.
    void carry_out(const Term& operation, bool certain) {
        const Term* const place = operation.element(0);
        if (place == nullptr || place->element(1) == nullptr ||
            !place->element(0)->is_atom(name_)) {
            return;
        }
        if (operation.element(2)->is_atom("write")) {
            const Term& written = *operation.element(1);
            if (const auto* const several = written.as<erlang::List>()) {
                for (const Term& record : several->elements) {
                    strays_.write(category_, record);
                }
            } else {
                strays_.write(category_, written);
            }
        } else if (operation.element(2)->is_atom("delete") && certain) {
            strays_.remove(category_, *place->element(1));
        }
    }

    std::string_view name_;
    Category category_;
    StrayBindings& strays_;
};

Term deletion_of(const StrayBinding& stray, const std::string& node) {
    const Term place = erlang::tuple({atom(routes), stray.record});
    const Term none = erlang::list({});
    return erlang::tuple({atom("commit"), atom(node), atom("presume_commit"), none,
                          erlang::list({erlang::tuple({place, place, atom("delete")})}), none, none,
                          none});
}

}  // namespace

std::vector<StrayBinding> remove_stray_bindings(const Path& directory, const std::string& node) {
    // While Mnesia begins a new log, the one before it has everything.
    const Path log =
        directory / (is_mnesia_log(directory / "LATEST.LOG") ? "LATEST.LOG" : "PREVIOUS.LOG");
    if (!is_mnesia_log(log)) {
        return {};
    }
    StrayBindings strays;
    Table("rabbit_durable_exchange", Category::exchanges, strays).replay(directory);
    Table(routes, Category::bindings, strays).replay(directory);
    auto found = strays.found();
    std::vector<Term> deletions;
    for (const StrayBinding& stray : found) {
        deletions.push_back(deletion_of(stray, node));
    }
    if (!deletions.empty()) {
        append_to_mnesia_log(log, deletions);
    }
    return found;
}

}  // namespace hot_backup
