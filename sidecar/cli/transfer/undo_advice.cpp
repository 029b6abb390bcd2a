#include "sidecar/cli/transfer/undo_advice.hpp"

#include "sidecar/base/moment.hpp"
#include "sidecar/base/nearest.hpp"
#include "sidecar/base/plural.hpp"
#include "sidecar/base/shell_word.hpp"
#include "sidecar/cli/output/printable.hpp"
#include "sidecar/cli/suggested_command.hpp"
#include "sidecar/cli/transfer/lead_texts.hpp"
#include "sidecar/contents/removals/removal_search.hpp"
#include "sidecar/definitions/definition.hpp"
#include "sidecar/transfer/source/queue_argument.hpp"
#include "sidecar/transfer/undo/recent_past.hpp"

#include <algorithm>

namespace hot_backup {
namespace {

using UndoObject = RemovalEvent::Object;

// The name without its vhost, unless it is a vhost's.
const std::string& bare_name(const QueueName& name) {
    return name.name.empty() ? name.vhost : name.name;
}

bool looks_like_event_id(const std::string& text) {
    return text.size() == RemovalEvent().id().size() &&
           text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

struct UndoCandidate {
    UndoObject object = UndoObject::queue;
    QueueName name;

    std::string text() const {
        return object == UndoObject::vhost
                   ? "vhost " + name.vhost
                   : name_of(object) + ' ' + name.name + " in vhost " + name.vhost;
    }
    std::string arguments() const {
        if (object == UndoObject::queue) {
            return undo_queue_argument(name);
        }
        const auto value = object == UndoObject::vhost ? name.vhost : queue_argument(name);
        return "--" + name_of(object) + (value.starts_with('-') ? '=' : ' ') + shell_word(value);
    }
};

class UndoAdviser {
public:
    explicit UndoAdviser(const UndoAdviceContext& context)
        : context_(context), chain_(context.chain), past_(context.chain, context.since) {}

    std::vector<std::string> on_subject(const UndoSubject& subject) {
        const auto& typed = bare_name(subject.names.front());
        if (suggest_event(subject.event.empty() ? typed : subject.event)) {
            return std::move(advice_);
        }
        const auto known = known_objects();
        const auto named = std::ranges::find_if(known, [&](const UndoCandidate& one) {
            return one.object == subject.object && std::ranges::count(subject.names, one.name) > 0;
        });
        if (named == known.end()) {
            suggest_spelling(known, subject);
        } else {
            if (subject.object == UndoObject::queue) {
                explain_messages(named->name);
            }
            suggest_other_vhosts(known, *named);
        }
        explain_definitions(typed);
        suggest_former_host();
        return std::move(advice_);
    }

    std::vector<std::string> on_empty_list() {
        explain_definitions("");
        suggest_former_host();
        return std::move(advice_);
    }

private:
    static constexpr std::size_t most_suggestions = 3;

    // A command with control characters is left out: once escaped, it would be another command.
    void add(const std::string& text, const std::string& purpose, const std::string& arguments) {
        const auto command = "rabbitmq-hot-backup " + arguments + context_.repository_options;
        const bool is_printable = printable(command) == command;
        advice_.push_back(is_printable ? text + ' ' + purpose + " `" + command + "`." : text);
    }

    std::string undo_of(const UndoCandidate& subject) const {
        return "undo " + subject.arguments() + other_node_options(context_.node) +
               context_.cautious_options + context_.undo_limits;
    }

    std::string restore_of(const std::string& backup) const {
        return "restore " + backup + into_options(context_.node);
    }

    void suggest(const UndoCandidate& candidate) {
        if (++suggestions_ <= most_suggestions) {
            add("Did you mean " + candidate.text() + '?', "Then run", undo_of(candidate));
        }
    }

    std::vector<UndoCandidate> known_objects() const {
        std::vector<UndoCandidate> known;
        for (const auto& name : past_.queues()) {
            known.push_back({UndoObject::queue, name});
        }
        for (const auto& name : past_.exchanges()) {
            known.push_back({name.name.empty() ? UndoObject::vhost : UndoObject::exchange, name});
        }
        return known;
    }

    // Returns whether the list has an event with this ID.
    bool suggest_event(const std::string& id) {
        if (!looks_like_event_id(id)) {
            return false;
        }
        const auto deadline = std::chrono::steady_clock::now() + event_listing_time;
        const auto list = list_removals(chain_, context_.since, deadline, [](const auto&) {});
        const auto event = std::ranges::find(list.removals, id, &RemovalEvent::id);
        if (event == list.removals.end()) {
            return false;
        }
        const UndoCandidate subject{event->object, event->name};
        add("Event " + id + " is " + describe(*event) + '.', "To undo it, run",
            undo_of(subject) + " --event " + id);
        return true;
    }

    void suggest_other_vhosts(const std::vector<UndoCandidate>& known, const UndoCandidate& named) {
        for (const auto& other : known) {
            const bool is_namesake =
                other.object == named.object && bare_name(other.name) == bare_name(named.name);
            if (is_namesake && other.name != named.name) {
                suggest(other);
            }
        }
    }

    // The same name in another vhost or of another kind of object, or else a similar name.
    void suggest_spelling(const std::vector<UndoCandidate>& known, const UndoSubject& subject) {
        std::vector<std::string> spellings;
        spellings.reserve(known.size());
        for (const auto& one : known) {
            spellings.push_back(bare_name(one.name));
        }
        std::set<std::string> meant;
        for (const auto& name : subject.names) {
            const auto& typed = bare_name(name);
            const bool is_known = std::ranges::count(spellings, typed) > 0;
            meant.insert(is_known ? typed : nearest(typed, spellings));
        }
        auto matches = known;
        std::erase_if(matches,
                      [&](const auto& one) { return !meant.contains(bare_name(one.name)); });
        std::ranges::stable_partition(matches, [&](const UndoCandidate& one) {
            return one.object == subject.object && one.name.vhost == subject.names.front().vhost;
        });
        for (const auto& match : matches) {
            suggest(match);
        }
        if (matches.empty()) {
            advice_.push_back("The recent backups have no " + name_of(subject.object) +
                              " of that name.");
        }
    }

    std::string later_restore_text(const CountedQueue& lost) const {
        const auto receipts = context_.receipts.of(lost.queue);
        const bool was_restored = !receipts.empty() && receipts.back().messages > 0U &&
                                  receipts.back().time > chain_.open(lost.backup)->set().instant;
        return was_restored ? " It already got messages from a restore at " +
                                  moment_text(receipts.back().time) + '.'
                            : "";
    }

    void explain_messages(const QueueName& queue) {
        if (const auto omitted = past_.last_omitted_transient(queue)) {
            advice_.push_back(
                "Backup " + dated_backup(chain_, omitted->backup) + " omitted " +
                plural(omitted->messages, "transient message", "transient messages") +
                " of this queue. Later backups include such messages after `rabbitmqctl "
                "set_hot_backup transient_messages true`.");
        }
        if (const auto shrunken = past_.last_shrunken({queue})) {
            add(describe_shrunken(chain_, *shrunken) +
                    " Consumers may have taken them, or Get messages, Move messages, a length "
                    "limit or a TTL." +
                    later_restore_text(shrunken->before),
                "To restore them, including any that consumers have processed, remove the cause "
                "and run",
                restore_of(chain_.ids()[shrunken->before.backup]) + " --queue " +
                    shell_word(queue_argument(queue)) + " --missing" + context_.cautious_options);
        }
    }

    // Those that concern `name`, or any if that is empty. The command is a dry run, because it also
    // restores access that was revoked on purpose.
    void explain_definitions(const std::string& name) {
        const auto is_concerned = [&](const Difference& one) {
            return name.empty() || one.name == name || text_of(one.expected, "source") == name ||
                   text_of(one.expected, "destination") == name;
        };
        const auto removed = past_.last_removed_definitions([&](const RemovedDefinitions& found) {
            return std::ranges::any_of(found.definitions, is_concerned);
        });
        if (!removed) {
            return;
        }
        const auto& example = *std::ranges::find_if(removed->definitions, is_concerned);
        auto text = plural(removed->definitions.size(), "definition was", "definitions were") +
                    " removed after backup " + dated_backup(chain_, removed->backup) +
                    ", such as " + example.kind + ' ' + example.name + '.';
        if (std::ranges::count(removed->definitions, "policy", &Difference::kind) > 0) {
            text += " A restore sets no policy on an existing queue: `definitions ID` prints it.";
        }
        add(text, "To see what a restore would declare, run",
            restore_of(chain_.ids()[removed->backup]) +
                " --everything --definitions-only --dry-run");
    }

    // The command is a dry run, because the backups may be those of an unrelated broker.
    void suggest_former_host() {
        const auto origins = read_origins(context_.repository).readable;
        if (const auto* former = last_backup_of_former_host(origins, chain_.ids().back())) {
            add(describe_former_host(*former), "To see what a restore would add, run",
                restore_of(former->id) + " --everything --missing --dry-run");
        }
    }

    const UndoAdviceContext& context_;
    BackupChain& chain_;
    RecentPast past_;
    std::vector<std::string> advice_;
    std::size_t suggestions_ = 0;
};

}  // namespace

std::vector<std::string> advise_on_subject(const UndoAdviceContext& context,
                                           const UndoSubject& subject) {
    return UndoAdviser(context).on_subject(subject);
}

std::vector<std::string> advise_on_empty_list(const UndoAdviceContext& context) {
    return UndoAdviser(context).on_empty_list();
}

}  // namespace hot_backup
