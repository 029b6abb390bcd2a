%% The status document: all that this node knows of its backups. `check`, `status`, rabbitmqctl, the
%% page, the health route and the metrics are views of it: docs/internals/protocol.md, "The status
%% document".
%%
%% Its facts are published by those who learn them, so it never waits for storage. A view that must
%% see the repository as it is now calls refresh/0 first.
-module(rabbit_hot_backup_status).

-export([refresh/0, document/1]).

-export_type([document/0]).

-type document() :: #{atom() => term()}.

-type section() :: work | plan | evidence.
%% Each has to ask other processes. Without any, the document is read from memory.

%% For what another member has in memory, in milliseconds.
-define(PEER_TIMEOUT, 2000).

-spec refresh() -> ok.
refresh() ->
    _ = rabbit_hot_backup_catalogue:summary(),
    ok.

-spec document([section()]) -> document().
document(Sections) ->
    Known = (rabbit_hot_backup_catalogue:published())#{
              jobs => rabbit_hot_backup_monitor:metrics(),
              message_log => rabbit_hot_backup_message_log:status(),
              undo_log => rabbit_hot_backup_undo_log:status(),
              memory => rabbit_hot_backup_memory:usage(),
              standby => rabbit_hot_backup_standby_state:summary()},
    lists:foldl(fun maps:merge/2, Known, lists:map(fun section/1, Sections)).

-spec section(section()) -> document().
section(work) ->
    #{jobs := Running, port := Program, repository := Repository} = rabbit_hot_backup:status(),
    #{repository => Repository, running => Running, program => Program,
      configuration => rabbit_hot_backup_configuration:look()};
section(plan) ->
    #{schedule => rabbit_hot_backup_schedule:status(),
      follower => rabbit_hot_backup_standby_runner:status(),
      last_copy => rabbit_hot_backup_last_copy:read(),
      unseen_failure => rabbit_hot_backup_unseen:last()};
section(evidence) ->
    #{copy => evidence_of_copy(rabbit_hot_backup_last_copy:evidence()),
      member => member(rabbit_hot_backup_compat:members()),
      clock_steps => rabbit_hot_backup_clock_steps:since_backups(),
      limits => rabbit_hot_backup_compat:limits(),
      min_free_space => rabbit_hot_backup_settings:min_free_space(),
      retention => rabbit_hot_backup_settings:retention(),
      verifies => rabbit_hot_backup_settings:verify_after_backup(),
      includes_transient => rabbit_hot_backup_settings:transient_messages(),
      features_off => rabbit_hot_backup_features:warnings(),
      recovery_warning => rabbit_hot_backup_recovery:warning(),
      has_new_key => rabbit_hot_backup_recovery:has_new_key(),
      restore_failure => rabbit_hot_backup_pending:failure(),
      notification_failure => rabbit_hot_backup_schedule:notification_failure()}.

-spec evidence_of_copy(map() | rabbit_hot_backup_last_copy:state()) -> map() | off | none | unknown.
evidence_of_copy({left_to, Node}) ->
    case rabbit_hot_backup_release:call(Node, rabbit_hot_backup_last_copy, evidence, [],
                                        ?PEER_TIMEOUT) of
        Evidence when is_map(Evidence); Evidence =:= none -> Evidence;
        _ -> unknown
    end;
evidence_of_copy(Evidence) ->
    Evidence.

-spec member(Members :: [node()]) -> map() | none.
member([_, _ | _]) ->
    #{has_classic_queues => rabbit_hot_backup_queue_compat:has_local_classic(),
      needs_all_nodes => rabbit_hot_backup_settings:schedules_cluster()
          andalso not rabbit_hot_backup_settings:schedule_allow_missing(),
      facts_of_peers => rabbit_hot_backup_catalogue:facts_of_peers()};
member(_) ->
    none.
