%% A discard window: the time after a change of its limits in which the undo tap finds out what a
%% classic queue discards. sidecar/undo/log/discard.hpp has the same rule for quorum queues.
%%
%% RabbitMQ announces no discard. So a message counts as discarded if it has left the queue in a
%% step (one request) that neither settled it, nor gave it to a consumer that does not acknowledge.
%%
%% A window that has ended while its queue was discarding waits for one more discard, which it
%% reports as the sign that the record is incomplete.
-module(rabbit_hot_backup_discard_window).

-export([change/3, before_step/2, after_step/3, charge/3, save/2, resume/2]).

-export_type([window/0, saved/0, discard/0]).

-type contents() :: rabbit_hot_backup_classic_compat:contents().
-type limit() :: rabbit_hot_backup_discard_compat:limit().
-type limits() :: rabbit_hot_backup_discard_compat:limits().
-type step() :: rabbit_hot_backup_discard_compat:step().
-type range() :: rabbit_hot_backup_classic_compat:range().

-record(window, {episode :: integer(),
                 closes :: integer(),
                 ending = time :: time | bound,
                 %% Those that opened it. Messages keep their TTL when the policy is removed.
                 first_limits :: limits(),
                 limits :: limits(),
                 is_discarding = false :: boolean(),
                 %% An estimate of the bytes discarded since the change, from the newest message.
                 spent = 0 :: non_neg_integer(),
                 message_size = 0 :: non_neg_integer(),
                 no_ack_channels = [] :: [pid()],
                 %% The current step, and the state before it.
                 step = other :: step(),
                 is_shortening = false :: boolean(),
                 bytes = 0 :: non_neg_integer(),
                 sent = [] :: [rabbit_hot_backup_discard_compat:sent()]}).

-type window() :: #window{} | none.
-type saved() :: {#window{}, Persistent :: non_neg_integer()} | none.

-type discard() :: #{episode := integer(), closes := integer(), cause := length | ttl,
                     limits := limits(), route := rabbit_hot_backup_discard_compat:route(),
                     cut_off := none | time | bound, keys := [range()] | {unqueued, term()},
                     messages := non_neg_integer(), delivered := non_neg_integer()}.
%% `delivered`: so many of the messages went to a consumer instead, but which is unknown.

-define(CLASSIC, rabbit_hot_backup_classic_compat).
-define(COMPAT, rabbit_hot_backup_discard_compat).

%% In microseconds.
-define(HOUR, 3600000000).
-define(DAY, (24 * ?HOUR)).

-spec change(Before :: limits(), QueueState :: tuple(), window()) -> window().
%% Call it after a step that applied a policy, and before after_step/3.
change(#{ttl := OldTtl, route := OldRoute} = Old, State, Window) ->
    #{ttl := Ttl, route := Route} = New = ?COMPAT:limits(State),
    IsShorter = is_shorter(length, Old, New) orelse is_shorter(bytes, Old, New),
    ExpiresSooner = is_lower(Ttl, OldTtl),
    IsRerouted = OldRoute =/= none andalso Route =/= OldRoute,
    case IsShorter orelse ExpiresSooner orelse IsRerouted of
        true -> open(IsShorter, State, Window);
        false when Window =:= none; New =:= Old -> Window;
        false -> Window#window{limits = New, is_discarding = Window#window.ending =:= bound}
    end.

-spec is_shorter(length | bytes, Old :: limits(), New :: limits()) -> boolean().
%% RabbitMQ applies a new length before a new `overflow`, so even reject-publish drops once.
is_shorter(Limit, #{drops := true} = Old, New) ->
    is_lower(map_get(Limit, New), map_get(Limit, Old));
is_shorter(Limit, _, #{drops := Drops} = New) ->
    Drops andalso is_integer(map_get(Limit, New)).

-spec is_lower(New :: limit(), Old :: limit()) -> boolean().
is_lower(undefined, _) -> false;
is_lower(_, undefined) -> true;
is_lower(New, Old) -> New < Old.

-spec exceeds(Amount :: integer(), limit()) -> boolean().
exceeds(_, undefined) -> false;
exceeds(Amount, Limit) -> Amount > Limit.

-spec open(IsShorter :: boolean(), QueueState :: tuple(), Previous :: window()) -> #window{}.
open(IsShorter, State, Previous) ->
    Now = os:system_time(microsecond),
    Limits = ?COMPAT:limits(State),
    Duration = case Limits of
                   #{ttl := undefined} -> ?HOUR;
                   #{ttl := Ttl} -> min(?DAY, ?HOUR + 1000 * Ttl)
               end,
    Closes = case Previous of
                 none -> Now + Duration;
                 #window{closes = Earlier} -> max(Earlier, Now + Duration)
             end,
    #window{episode = Now, closes = Closes, first_limits = Limits, limits = Limits, step = policy,
            is_shortening = IsShorter, no_ack_channels = ?COMPAT:no_ack_channels(State)}.

-spec charge(HasRoom :: boolean(), Share :: integer(), window()) -> window().
%% Ends the window early if the spool has no room for discards, or the queue has used its share.
charge(HasRoom, Share, #window{ending = time, spent = Spent} = Window)
  when not HasRoom; Spent > Share ->
    Window#window{ending = bound, closes = os:system_time(microsecond), is_discarding = true};
charge(_, _, Window) ->
    Window.

%% ------------------------------------------------------------------
%% Steps

-spec before_step(step(), window()) -> window().
before_step(_, none) ->
    none;
before_step({delivery, Message} = Step, #window{limits = Limits} = Window) ->
    Sized = Window#window{message_size = erlang:external_size(Message)},
    case skips_queue(Limits) of
        true -> count_sent(Step, Sized);
        false -> Sized#window{step = Step, sent = []}
    end;
before_step({no_ack_consumer, Channel}, #window{no_ack_channels = Known} = Window) ->
    count_sent(other, Window#window{no_ack_channels = ordsets:add_element(Channel, Known)});
before_step(Step, Window) ->
    count_sent(Step, Window).

-spec skips_queue(limits()) -> boolean().
%% Whether a message that no consumer takes at once is discarded without getting a key.
skips_queue(#{ttl := Ttl, route := Route}) ->
    Ttl =:= 0 andalso Route =:= none.

-spec count_sent(step(), #window{}) -> #window{}.
count_sent(Step, #window{no_ack_channels = Channels} = Window) ->
    Window#window{step = Step, is_shortening = false,
                  sent = lists:map(fun ?COMPAT:count_sent/1, Channels)}.

-spec after_step(Before :: contents(), QueueState :: tuple(), window()) ->
          {discard() | none, window()}.
after_step(_, _, none) ->
    {none, none};
after_step(Before, State, #window{closes = Closes, is_discarding = IsDiscarding} = Window) ->
    Overdue = os:system_time(microsecond) - Closes,
    case find_discard(Before, State, Window) of
        _ when Overdue >= 0, not IsDiscarding ->
            {none, none};
        none when Overdue >= ?HOUR ->
            {none, none};
        none ->
            {none, remember(State, Window)};
        Discard when Overdue >= 0 ->
            {Discard#{cut_off := Window#window.ending}, none};
        #{messages := Count} = Discard ->
            Spent = Window#window.spent + Count * Window#window.message_size,
            {Discard, remember(State, Window#window{is_discarding = true, spent = Spent})}
    end.

-spec remember(QueueState :: tuple(), #window{}) -> #window{}.
remember(State, #window{step = consumer_gone, no_ack_channels = [_ | _]} = Window) ->
    remember(State, Window#window{step = other, no_ack_channels = ?COMPAT:no_ack_channels(State)});
remember(_, #window{limits = #{bytes := undefined}} = Window) ->
    Window#window{step = other};
remember(State, Window) ->
    Window#window{step = other, bytes = ?COMPAT:bytes(State)}.

-spec find_discard(Before :: contents(), QueueState :: tuple(), #window{}) -> discard() | none.
find_discard(_, _, #window{step = purge}) ->
    none;
find_discard(Before, State, #window{step = Step, sent = Sent, limits = Limits} = Window) ->
    After = ?CLASSIC:contents(State),
    Delivered = lists:sum([?COMPAT:no_ack_deliveries(Step, Channel) || Channel <- Sent]),
    case {Step, ?CLASSIC:departures(answered(Step), Before, After)} of
        {{delivery, Message}, {0, _}} ->
            IsLost = skips_queue(Limits) andalso Delivered =:= 0
                andalso ?CLASSIC:added(Before, After) =:= none
                andalso not ?COMPAT:would_reject(Message, State),
            case IsLost of
                true -> discard(ttl, {unqueued, Message}, 1, 0, Window);
                false -> none
            end;
        {no_ack_get, {Count, _}} when Count =< 1 ->
            none;
        {no_ack_get, {Count, [{Lane, First, End, true} | Keys]}} ->
            discard(ttl, [{Lane, First + 1, End, true} | Keys], Count - 1, 0, Window);
        {no_ack_get, {Count, Keys}} ->
            discard(ttl, Keys, Count, 1, Window);
        {_, {Count, Keys}} when Count > Delivered ->
            discard(cause(?CLASSIC:sizes(Before), Window), Keys, Count, Delivered, Window);
        _ ->
            none
    end.

-spec answered(step()) -> rabbit_hot_backup_classic_compat:answered().
answered({settle, Tags, _}) -> {settled, Tags};
answered({requeue, Tags, _}) -> {requeued, Tags};
answered(consumer_gone) -> {requeued, any};
answered(_) -> {settled, []}.

-spec cause(SizesBefore :: {integer(), integer(), integer()}, #window{}) -> length | ttl.
%% If both apply in one step, it is the length, which RabbitMQ checks first.
cause(_, #window{step = policy, is_shortening = true}) ->
    length;
cause(_, #window{limits = #{length := undefined, bytes := undefined}}) ->
    ttl;
cause({_, Ready, _}, #window{step = {delivery, Message}, limits = #{drops := true} = Limits}) ->
    case Ready =:= 0 andalso ?COMPAT:expires_at_once(Message, Limits) of
        true -> ttl;
        false -> length
    end;
cause({Depth, _, _}, #window{step = consumer_gone} = Window) ->
    cause_after_requeue(Depth, Window);
cause({_, Ready, _}, #window{step = {requeue, Tags, _}} = Window) ->
    cause_after_requeue(Ready + length(Tags), Window);
cause(_, _) ->
    ttl.

-spec cause_after_requeue(MostReady :: integer(), #window{}) -> length | ttl.
cause_after_requeue(Ready, #window{bytes = Bytes, limits = #{drops := true} = Limits}) ->
    #{length := MaxLength, bytes := MaxBytes} = Limits,
    case exceeds(Ready, MaxLength) orelse exceeds(Bytes, MaxBytes) of
        true -> length;
        false -> ttl
    end;
cause_after_requeue(_, _) ->
    ttl.

-spec discard(length | ttl, [range()] | {unqueued, term()}, non_neg_integer(), non_neg_integer(),
              #window{}) -> discard().
discard(Cause, Keys, Messages, Delivered, #window{episode = Episode, closes = Closes} = Window) ->
    #{episode => Episode, closes => Closes, cause => Cause, limits => Window#window.first_limits,
      route => ?COMPAT:live_route(Window#window.limits), cut_off => none,
      keys => Keys, messages => Messages, delivered => Delivered}.

%% ------------------------------------------------------------------
%% Clean restarts

-spec save(contents(), window()) -> saved().
save(_, none) ->
    none;
save(Contents, Window) ->
    {Window#window{step = other, sent = [], no_ack_channels = []}, ?CLASSIC:persistent(Contents)}.

-spec resume(Saved :: term(), QueueState :: tuple()) -> {discard() | none, window()}.
%% A recovering queue applies its limits before any tap runs. The persistent messages that it then
%% lacks were discarded. Even a discard of none shows the program that the window continues.
resume({#window{closes = Closes, ending = Ending} = Saved, Persistent}, State) ->
    Contents = ?CLASSIC:contents(State),
    Window = Saved#window{limits = ?COMPAT:limits(State),
                          no_ack_channels = ?COMPAT:no_ack_channels(State)},
    Lost = Persistent - ?CLASSIC:persistent(Contents),
    Keys = ?CLASSIC:keys_before_head(Contents),
    Discard = discard(cause_after_requeue(Persistent, Window), Keys, max(0, Lost), 0, Window),
    IsOverdue = os:system_time(microsecond) >= Closes,
    if
        Lost =< 0; Keys =:= [] -> {Discard#{keys := [], messages := 0}, remember(State, Window)};
        IsOverdue -> {Discard#{cut_off := Ending}, none};
        true -> {Discard, remember(State, Window#window{is_discarding = true})}
    end;
resume(_, _) ->
    {none, none}.
