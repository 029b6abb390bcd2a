#include "tests/twin/observations.hpp"

#include "tests/harness/wait.hpp"

#include <regex>
#include <sstream>

namespace twin {
namespace {

// Returns one fact in each line.
constexpr const char* state_query = R"(
    IsKhepri = rabbit_khepri:is_enabled(),
    Entries =
        case IsKhepri of
            true ->
                Everything = [{if_path_matches, any, undefined}],
                {ok, Tree} = khepri:get_many(rabbit_khepri:get_store_id(), Everything),
                maps:to_list(Tree);
            false ->
                [{Table, Record} || Table <- mnesia:system_info(tables), Table =/= schema,
                                    Record <- [table | ets:tab2list(Table)]]
        end,
    Mask = fun Mask(Term) when is_pid(Term); is_reference(Term) -> identifier;
               Mask({internal_user, Name, _SaltedHash, Tags, Hashing, Limits}) ->
                   {internal_user, Name, Tags, Hashing, Limits};
               Mask({runtime_parameters, internal_cluster_id, _Random}) -> cluster_id;
               Mask({nodes, RandomUids}) when is_map(RandomUids) -> {nodes, maps:keys(RandomUids)};
               Mask(Term) when is_tuple(Term) -> list_to_tuple(Mask(tuple_to_list(Term)));
               Mask(Term) when is_map(Term) -> Mask(lists:sort(maps:to_list(Term)));
               Mask([Head | Tail]) -> [Mask(Head) | Mask(Tail)];
               Mask(Term) -> Term
           end,
    Facts = [{members, lists:sort(rabbit_nodes:list_members())},
             {running, lists:sort(rabbit_nodes:list_running())},
             {maintenance, rabbit_maintenance:is_being_drained_local_read(node())},
             {khepri, IsKhepri}]
        ++ [{alarm, Alarm} || Alarm <- rabbit_alarm:get_alarms()]
        ++ [{feature_flag, Flag, rabbit_feature_flags:is_enabled(Flag)}
            || Flag <- maps:keys(rabbit_feature_flags:list())]
        ++ [{metadata, Mask(Entry)} || Entry <- Entries],
    unicode:characters_to_binary([io_lib:format("~0tp~n", [Fact]) || Fact <- Facts]).)";

constexpr const char* footprint_query = R"(
    IsOfPlugin = fun(Pid) ->
                     {Module, _, _} = proc_lib:translate_initial_call(Pid),
                     lists:prefix("rabbit_hot_backup", atom_to_list(Module))
                 end,
    [garbage_collect(Pid) || Pid <- processes(), not IsOfPlugin(Pid)],
    [{_, Binaries}, {_, Total}] = erlang:memory([binary, total]),
    Cached = lists:sum([erlang:external_size(ets:tab2list(Table))
                        || Table <- ets:all(),
                           ets:info(Table, name) =:= rabbit_msg_store_cur_file]),
    %% From the statistics, because a request would wake the queue and its tap.
    InQueues = lists:sum([Bytes || {_, Metrics, 0} <- ets:tab2list(queue_metrics),
                                   {message_bytes_ram, Bytes} <- Metrics, is_integer(Bytes)]),
    {Binaries, Total, erlang:system_info(process_count),
     length(rabbit_amqqueue:list_local_names()), Cached + InQueues}.)";

// If a node that joins by peer discovery stops Mnesia just after a schema transaction, Mnesia's own
// coordinator may fail. That is before any plugin starts.
std::string without_mnesia_race(std::string log) {
    constexpr std::string_view heading = "Error in process";
    const auto coordinator = log.find("{mnesia_schema,schema_coordinator,");
    const auto report = coordinator == log.npos ? log.npos : log.rfind(heading, coordinator);
    return report == log.npos ? log : log.erase(report, heading.size());
}

}  // namespace

Facts state_of(const harness::Broker& node) {
    const auto text = node.eval(state_query);
    std::istringstream lines(text.as<erlang::Binary>()->bytes);
    Facts facts;
    for (std::string line; std::getline(lines, line);) {
        facts.insert(line);
    }
    return facts;
}

Facts incidents_of(const harness::Broker& node) {
    static const std::regex incident(R"(\w+ resource limit alarm set|initial call: [\w:]+)"
                                     R"(|Error in process|Restarting crashed queue)");
    Facts found;
    std::istringstream lines(without_mnesia_race(node.log()));
    for (std::string line; std::getline(lines, line);) {
        std::smatch match;
        if (line.find("[info]") == std::string::npos && std::regex_search(line, match, incident)) {
            found.insert(match.str());
        }
    }
    return found;
}

Footprint footprint_of(const harness::Broker& node) {
    const auto figures = node.eval(footprint_query);
    const auto figure = [&](std::size_t position) {
        return static_cast<std::int64_t>(figures.element(position)->as_unsigned().value());
    };
    return {.binaries = figure(0),
            .memory = figure(1),
            .processes = figure(2),
            .programs = std::ssize(harness::descendants(node.pid())),
            .queues = figure(3),
            .messages = figure(4)};
}

std::string largest_holders_of(const harness::Broker& node) {
    return erlang::to_string(node.eval(R"(
        Holders = [{lists:sum([Size || {_, Size, _} <- lists:ukeysort(1, Binaries)]),
                    proc_lib:translate_initial_call(Pid)}
                   || Pid <- processes(), {binary, Binaries} <- [process_info(Pid, binary)]],
        lists:sublist(lists:reverse(lists:sort(Holders)), 5).)"),
                             1000);
}

void roll_over_write_ahead_log(const harness::Broker& node) {
    const auto log = node.eval(R"(
        Logs = filelib:wildcard(filename:join(rabbit:data_dir(), "quorum/*/*.wal")),
        ok = ra_log_wal:force_roll_over(ra_log_wal),
        lists:last(Logs).)");
    harness::wait_for("the rollover on " + node.node(),
                      [&] { return node.call("filelib", "is_file", {log}).is_atom("false"); });
}

std::int64_t disk_use_of(const harness::Broker& node) {
    // du counts hard links once. It prints the total even if a file vanishes meanwhile.
    return std::stoll(harness::run("du", {"--summarize", "--bytes", node.data_base()}).output);
}

}  // namespace twin
