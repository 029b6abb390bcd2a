#include "sidecar/rabbitmq/salvage/quorum_rebuild.hpp"

#include "sidecar/rabbitmq/queue/fifo_commands.hpp"
#include "sidecar/rabbitmq/queue/ra_terms.hpp"
#include "sidecar/rabbitmq/salvage/ra_segments.hpp"

#include <utility>

namespace hot_backup {
namespace {

using erlang::TermView;

bool is_one_of_commands(std::string_view name, std::initializer_list<std::string_view> names) {
    return std::ranges::contains(names, name);
}

class BacklogRecovery {
public:
    BacklogRecovery(const RaRemains& remains, const RaServerRemains& server)
        : remains_(remains), server_(server) {}

    QuorumBacklog recover() {
        read_settings();
        auto state = replay();
        const bool has_state = state.has_value();
        const auto next = has_state ? state->index + 1 : 1;
        if (has_state) {
            take_over(*state);
        }
        const auto replayed = backlog_.indexes.size();
        auto expected = next;
        server_.for_each_entry(next, [&](const RaEntry& entry) {
            missing_ += entry.index - std::exchange(expected, entry.index + 1);
            const auto bytes = remains_.read(entry);
            if (!ra_decodes([&] { look_at(entry.index, TermView::of_message(bytes)); })) {
                unknown_entries_ = true;
            }
        });
        const auto end = std::max(server_.progress.applied, server_.last_index()) + 1;
        missing_ += end - std::min(end, expected);
        // Limits may have dropped messages that are now kept.
        may_be_consumed_ =
            may_be_consumed_ || !has_state || (has_limits_ && backlog_.indexes.size() > replayed);
        assess_loss(drop_unreadable());
        return std::move(backlog_);
    }

private:
    void read_settings() {
        if (server_.config.is_intact) {
            const auto config = TermView::of_message(server_.config.term);
            backlog_.settings = (*config.find("machine"))[2].bytes();
            ra_decodes([&] {
                note_version(
                    fifo::optional_integer(config.find("initial_machine_version")).value_or(0));
            });
        }
        note_version(server_.saved_state ? server_.saved_state->machine_version : 0);
    }

    void note_version(std::int64_t version) {
        backlog_.machine_version = std::max(backlog_.machine_version, version);
    }

    // What the new log needs of any entry, replayed or not.
    void note_entry(TermView entry) {
        backlog_.last_time = std::max(backlog_.last_time, fifo::time_of(entry).value_or(0));
        if (entry.is_record("noop")) {
            note_version(entry[2].integer());
        } else if (entry[2].is_record("update_config")) {
            backlog_.settings = entry[2][1].bytes();
        } else if (entry[2].is_record("e")) {
            note_version(4);
        }
    }

    std::optional<fifo::State> first_state() const {
        std::optional<fifo::State> state;
        if (const auto& saved = server_.saved_state) {
            const auto bytes = remains_.read_state(*saved);
            ra_decodes([&] {
                state = fifo::decode_state(TermView::of_message(bytes), saved->machine_version,
                                           saved->index);
            });
        } else if (server_.config.is_intact) {
            ra_decodes(
                [&] { state = fifo::initial_state(TermView::of_message(server_.config.term)); });
        }
        return state;
    }

    // An entry that fails may have changed the state, so the replay is repeated up to it.
    std::optional<fifo::State> replay(std::optional<std::uint64_t> failing = {}) {
        auto state = first_state();
        while (state && state->index + 1 != failing) {
            const auto* entry = server_.entries.find(state->index + 1);
            if (entry == nullptr) {
                break;
            }
            const auto bytes = remains_.read(*entry);
            if (!ra_decodes([&] {
                    const auto term = TermView::of_message(bytes);
                    fifo::apply_entry(*state, entry->index, term);
                    note_entry(term);
                })) {
                return replay(entry->index);
            }
        }
        return state;
    }

    void take_over(fifo::State& state) {
        const auto& settings = state.settings;
        has_limits_ = settings.max_length || settings.max_bytes || settings.message_ttl;
        sequences_ = state.publishers;
        const auto owed = fifo::backlog_of(state);
        backlog_.indexes.assign(owed.indexes.begin(), owed.indexes.end());
        // Dead letters become messages again, and their target may have them already.
        backlog_.loss.duplicates = owed.dead_letters_begin < owed.indexes.size();
    }

    void note_sequence(TermView publisher, TermView sequence) {
        if (publisher.type() != TermView::Type::pid) {
            return;
        }
        const auto number = fifo::optional_integer(sequence).value_or(0);
        auto& next = sequences_.try_emplace(fifo::decode_pid(publisher), number).first->second;
        if (number < next) {
            backlog_.loss.duplicates = true;
        } else {
            skipped_sequences_ += static_cast<std::uint64_t>(number - next);
            next = number + 1;
        }
    }

    // An entry behind the end of the replay.
    void look_at(std::uint64_t index, TermView entry) {
        note_entry(entry);
        if (!entry.is_record("$usr")) {
            return;
        }
        const auto command = entry[2];
        const auto name = (command.type() == TermView::Type::tuple ? command[0] : command).atom();
        if (is_one_of_commands(name, {"e", "enqueue", "requeue"})) {
            fifo::facts_of(fifo::message_in(entry));
            backlog_.indexes.push_back(index);
        }
        if (name == "enqueue") {
            note_sequence(command[1], command[2]);
        } else if (name == "e") {
            note_sequence(entry[3].is_record("notify") ? entry[3][2] : entry[3], command[1]);
        } else if (name == "requeue") {
            requeued_.insert(static_cast<std::uint64_t>(command[3].integer()));
        } else if (name == "register_enqueuer") {
            sequences_.try_emplace(fifo::decode_pid(command[1]), 1);
        } else if (is_one_of_commands(name, {"settle", "discard", "return", "modify", "checkout",
                                             "purge", "timeout", "dlx", "update_config"})) {
            may_be_consumed_ = true;
        } else if (!is_one_of_commands(name, {"credit", "down", "nodeup", "nodedown", "purge_nodes",
                                              "garbage_collection", "delayed_cmd"})) {
            unknown_entries_ = true;
        }
    }

    // Returns how many messages have no entry.
    std::uint64_t drop_unreadable() {
        std::erase_if(backlog_.indexes, [&](auto index) { return requeued_.contains(index); });
        return std::erase_if(backlog_.indexes,
                             [&](auto index) { return server_.entries.find(index) == nullptr; });
    }

    // Gaps in the publishers' sequences may show that all missing entries were messages.
    void assess_loss(std::uint64_t without_entry) {
        const bool unexplained =
            missing_ > skipped_sequences_ || unknown_entries_ || server_.tail_in_doubt;
        const bool may_be_gone = may_be_consumed_ || unexplained;
        const auto lost = without_entry + std::min(missing_, skipped_sequences_);
        auto& loss = backlog_.loss;
        loss.known = may_be_gone ? 0 : lost;
        loss.possible = unexplained || lost > loss.known;
        loss.duplicates = (loss.duplicates || may_be_gone) && !backlog_.indexes.empty();
        backlog_.lacks_message = without_entry > 0 && !may_be_gone;
    }

    const RaRemains& remains_;
    const RaServerRemains& server_;
    QuorumBacklog backlog_;
    std::map<fifo::Pid, std::int64_t> sequences_;  // the next of each publisher
    std::set<std::uint64_t> requeued_;             // written again by a later entry
    std::uint64_t missing_ = 0;                    // entries
    std::uint64_t skipped_sequences_ = 0;
    bool has_limits_ = false;
    bool may_be_consumed_ = false;
    bool unknown_entries_ = false;
};

erlang::Term queue_command(std::int64_t time, erlang::Term command) {
    return erlang::tuple({erlang::atom("$usr"), erlang::map({{"ts", time}}), std::move(command),
                          erlang::atom("noreply")});
}

// The queue's settings without the limits that would drop a message now. A time to live applies
// only to later messages.
std::optional<erlang::Term> harmless_settings(const QuorumBacklog& backlog, std::uint64_t bytes) {
    std::optional<erlang::Term> result;
    ra_decodes([&] {
        const auto external = erlang::version_byte + backlog.settings;
        const auto limits =
            fifo::decode_settings(TermView::of_message(external), fifo::newest_version);
        const auto exceeds = [&](std::uint64_t value, std::optional<std::int64_t> limit) {
            return limits.drop_head && limit && std::cmp_greater(value, *limit);
        };
        auto settings = *erlang::decode_message(external).as<erlang::Map>();
        std::erase_if(settings.pairs, [&](const auto& pair) {
            const auto& key = pair.first;
            return key.is_atom("created") ||
                   (key.is_atom("max_length") &&
                    exceeds(backlog.indexes.size(), limits.max_length)) ||
                   (key.is_atom("max_bytes") && exceeds(bytes, limits.max_bytes));
        });
        if (settings.find("dead_letter_handler") == nullptr) {
            settings.pairs.emplace_back(erlang::atom("dead_letter_handler"),
                                        erlang::atom("undefined"));
        }
        result = std::move(settings);
    });
    return result;
}

}  // namespace

QuorumBacklog recover_backlog(const RaRemains& remains, const RaServerRemains& server) {
    return BacklogRecovery(remains, server).recover();
}

// All entries have the same time, so nothing expires during the replay.
std::uint64_t write_quorum_queue(RepairedDirectory& data, const RaRemains& remains,
                                 const RaServerRemains& server, const std::string& uid,
                                 const QueueName& queue, const QuorumBacklog& backlog) {
    const auto directory = remains.directory + '/' + uid;
    data.remove(server.directory);
    data.replace(directory + "/config", {quorum_queue_config(uid, server.name, remains.node, queue,
                                                             backlog.machine_version)});
    RaLogWriter log(data, directory, 0, server.current_term());
    log.append(ra_noop(backlog.last_time, backlog.machine_version));

    // The message takes the place of the empty list, which is one byte.
    const auto untracked = erlang::atom("undefined");
    const auto frame = ra_external(queue_command(
        backlog.last_time,
        erlang::tuple({erlang::atom("enqueue"), untracked, untracked, erlang::Term()})));
    const auto place =
        static_cast<std::size_t>(TermView::of_message(frame)[2][3].bytes().data() - frame.data());
    std::uint64_t total = 0;
    for (const auto index : backlog.indexes) {
        const auto& entry = *server.entries.find(index);
        const auto bytes = remains.read(entry);
        std::string_view message;
        if (ra_decodes([&] { message = fifo::message_in(TermView::of_message(bytes)).bytes(); })) {
            auto range = remains.range_of(entry);
            range.offset += static_cast<std::uint64_t>(message.data() - bytes.data());
            range.size = message.size();
            total += range.size;
            log.append(frame.substr(0, place), range, frame.substr(place + 1));
        }
    }
    if (auto settings = harmless_settings(backlog, total)) {
        log.append(ra_external(
            queue_command(backlog.last_time,
                          erlang::tuple({erlang::atom("update_config"), std::move(*settings)}))));
    }
    return log.finish();
}

}  // namespace hot_backup
