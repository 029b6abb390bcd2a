%% How a message gets into one queue, and how the queue says that it has it: what differs between
%% releases of RabbitMQ, from 3.8 to 4.3.
%%
%% A message goes to the queue itself, past exchanges, bindings and channels, as a dead-lettered one
%% does. So it reaches no other queue, and keeps the exchange and the routing key that it was
%% published with. What a queue says comes as a message to the process that delivered; it goes
%% through event/2.
%%
%% A message that waited in an exchange of the plugin rabbitmq_delayed_message_exchange goes into
%% that again, for the time that is left. On its way it is the body of another one (kept/3).
-module(rabbit_hot_backup_delivery_compat).

-export([open/2, type/1, identity/1, is_deleted/1, deliver/3, is_blocked/1, event/2, blocking_alarms/0]).
-export([forms/1, limits/1, converted/1, kept/3, release/0, routable/3, down_nodes/1]).

-export_type([target/0, message/0, outcome/0, release/0]).

-record(target, {name :: {resource, VHost :: binary(), queue, Name :: binary()},
                 queue :: term(),  % delayed: the exchanges of the vhost that delay messages
                 state :: term(),
                 release :: release(),
                 forms = [] :: [rabbit_hot_backup_stored_form:form()],
                 %% Of a stream, from its first chunk on.
                 writer :: {rabbit_hot_backup_osiris:writer(), Monitor :: reference()} | undefined,
                 %% A message's sequence number minus the number that the queue confirms.
                 offset :: integer() | undefined,
                 %% Of the message that is being delivered.
                 is_overdue = false :: boolean(),
                 converted = 0 :: non_neg_integer()}).

-type release() :: #{queue_type := module(), containers := boolean(), options := boolean(),
                     tags := boolean()}.
%% What this release has: rabbit_queue_type, from 3.9; message containers, from 3.13; options in place
%% of a delivery record, from 3.13; the queue's name in the tag of its `DOWN`, from 3.12. Found out
%% once: to look for a module that is not there takes longer than to deliver a message.

-opaque target() :: #target{}.
%% A queue, and what its type keeps for a process that delivers to it.

-type message() :: {Exchange :: binary(), RoutingKey :: binary(), Properties :: binary(),
                    Body :: binary()}
                 | {Exchange :: binary(), RoutingKey :: binary(), layout(), Bytes :: binary()}
                 | {<<>>, <<>>, rabbit_hot_backup_osiris:chunk(), Bytes :: binary()}
                 | {Exchange :: binary(), RoutingKey :: binary(),
                    {received(), binary() | layout()}, binary()}
                 | {Exchange :: binary(), RoutingKey :: binary(), {overdue, Form :: term()},
                    binary()}
                 | {<<>>, <<>>, skipped, <<>>}.
%% The properties are those of AMQP 0-9-1's content header, encoded, flags first.

-type received() :: non_neg_integer().
%% When a broker first received the message, in milliseconds since 1970: part of its identity.

-type layout() :: {container | record, FormSize :: non_neg_integer(),
                   PropertiesSize :: non_neg_integer(), BodyAt :: non_neg_integer(),
                   BodySize :: non_neg_integer()}.
%% The bytes begin with a stored form. The properties that follow it, and the body, are delivered if
%% the form is refused.

-type outcome() :: {settled | rejected, [Sequence :: non_neg_integer()]}
                 | {marked, rabbit_hot_backup_osiris:marks()}.

%% AMQP 0-9-1's class of messages.
-define(BASIC, 60).

%% The process that keeps the messages of the delayed message exchange, in all its releases.
-define(DELAYING, rabbit_delayed_message).

%% It delays for no longer, in milliseconds, and for no shorter: what is due goes at once.
-define(LONGEST_DELAY, 4294967295).
-define(SHORTEST_DELAY, 1).

%% How long another node may take to say what it calls its member of a quorum queue.
-define(MEMBER_TIME, 5000).

-spec open(VHost :: binary(), Name :: binary()) -> {ok, target()} | {error, not_found}.
%% No queue has an empty name: that stands for the vhost's exchanges that delay messages.
open(VHost, <<>>) ->
    case whereis(?DELAYING) of
        undefined -> {error, not_found};
        _ -> {ok, #target{name = rabbit_misc:r(VHost, queue, <<>>), queue = delayed,
                          release = release()}}
    end;
open(VHost, Name) ->
    Resource = rabbit_misc:r(VHost, queue, Name),
    case rabbit_amqqueue:lookup(Resource) of
        {ok, Queue} ->
            #{queue_type := Type} = Release = release(),
            {ok, #target{name = Resource, queue = Queue, state = Type:init(), release = Release,
                         forms = rabbit_hot_backup_stored_form:accepted()}};
        {error, _} ->
            {error, not_found}
    end.

-spec release() -> release().
release() ->
    Type = case rabbit_hot_backup_compat:has(rabbit_queue_type, init, 0) of
               true -> rabbit_queue_type;
               false -> rabbit_hot_backup_queue_type
           end,
    #{queue_type => Type,
      containers => rabbit_hot_backup_compat:has(mc_amqpl, message, 3),
      options => rabbit_hot_backup_compat:has(Type, deliver, 4),
      tags => not rabbit_hot_backup_compat:has(Type, handle_down, 3)}.

-spec type(target()) -> binary().
type(#target{queue = delayed}) ->
    <<"x-delayed-message">>;
type(#target{queue = Queue}) ->
    rabbit_hot_backup_queue_compat:type(Queue).

-spec down_nodes(rabbit_hot_backup_compat:queue()) -> [node()].
%% The node of a classic queue, unless RabbitMQ runs on it.
down_nodes({VHost, Name}) ->
    [Node || {ok, Queue} <- [rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name))],
             rabbit_hot_backup_queue_compat:type(Queue) =:= <<"classic">>,
             Node <- rabbit_hot_backup_queue_compat:nodes(Queue),
             rpc:call(Node, rabbit, is_running, [], ?MEMBER_TIME) =/= true].

-spec forms(target()) -> [binary()].
forms(#target{forms = Forms} = Target) ->
    [atom_to_binary(Form) || Form <- Forms] ++ [<<"chunk">> || type(Target) =:= <<"stream">>].

-spec limits(target()) -> #{frame_max | max_message_size | max_length | max_length_bytes => integer()}.
%% The sizes that the node accepts from a client, and the length at which a classic queue rejects.
limits(#target{queue = Queue} = Target) ->
    Sizes = #{frame_max => size_limit(frame_max), max_message_size => size_limit(max_message_size)},
    case type(Target) of
        <<"classic">> -> maps:merge(Sizes, rabbit_hot_backup_queue_compat:capacity(Queue));
        _ -> Sizes
    end.

-spec size_limit(frame_max | max_message_size) -> integer().
%% 0 stands for no limit.
size_limit(Key) ->
    case application:get_env(rabbit, Key) of
        {ok, Bytes} when is_integer(Bytes) -> Bytes;
        _ -> 0
    end.

-spec converted(target()) -> non_neg_integer().
%% How many stored forms were refused.
converted(#target{converted = Converted}) ->
    Converted.

-spec identity(target()) -> binary().
%% Tells a queue from another one that has its name later; empty where nothing does. It outlives
%% restarts of the node, and is the same on all nodes. The members of a quorum queue have one each,
%% the first one's is taken. A classic queue has only its pid, which no restart leaves as it is.
identity(#target{queue = delayed}) ->
    <<>>;
identity(#target{queue = Queue}) ->
    case {amqqueue:get_type(Queue), amqqueue:get_type_state(Queue)} of
        {rabbit_stream_queue, #{name := Name}} ->
            base64:encode(unicode:characters_to_binary(Name));
        {rabbit_quorum_queue, #{nodes := Nodes}} ->
            {Member, _} = amqqueue:get_pid(Queue),
            member_identity(Member, lists:min(members(Nodes)));
        _ ->
            <<>>
    end.

-spec members([node()] | #{node() => term()}) -> [node()].
%% A map in later releases of 4.
members(Nodes) when is_map(Nodes) -> maps:keys(Nodes);
members(Nodes) -> Nodes.

-spec member_identity(atom(), node()) -> binary().
member_identity(Member, Node) ->
    try rabbit_hot_backup_queue_compat:member_uid(Member, Node, ?MEMBER_TIME) of
        Uid when is_binary(Uid) -> base64:encode(Uid);
        _ -> <<>>
    catch
        %% The node is down, or of another release.
        error:{erpc, _} -> <<>>;
        error:{exception, _, _} -> <<>>
    end.

-spec is_deleted(target()) -> boolean().
%% Whether a queue that has said that it ended was deleted, maybe to be declared anew at once. A
%% classic queue says the same when its node stops; then it is still registered, with its pid.
is_deleted(#target{name = Name, queue = Queue} = Target) ->
    case rabbit_amqqueue:lookup(Name) of
        {ok, Now} -> type(Target) =/= <<"classic">>
                         orelse amqqueue:get_pid(Now) =/= amqqueue:get_pid(Queue);
        {error, _} -> true
    end.

-spec deliver(message(), Sequence :: non_neg_integer(), target()) ->
          {ok, target(), [outcome()]} | {error, term()}.
%% What the queue will say of the message names the sequence number. An exchange that delays it has
%% it when this returns.
deliver({_, _, skipped, _}, Sequence, Target) ->
    {ok, Target, [{settled, [Sequence]}]};
deliver({Exchange, RoutingKey, {overdue, Form}, Bytes}, Sequence, Target) ->
    case deliver({Exchange, RoutingKey, Form, Bytes}, Sequence, Target#target{is_overdue = true}) of
        {ok, Delivered, Outcomes} -> {ok, Delivered#target{is_overdue = false}, Outcomes};
        Failure -> Failure
    end;
deliver({_, _, {chunk, _, _, _, _, _}, _} = Chunk, Sequence, #target{writer = undefined} = Target) ->
    case rabbit_hot_backup_osiris:open(Target#target.queue) of
        {ok, Writer, Monitor} -> deliver(Chunk, Sequence, Target#target{writer = {Writer, Monitor}});
        {error, Reason} -> {error, Reason}
    end;
deliver({_, _, {chunk, _, _, _, _, _} = Chunk, Bytes}, Sequence,
        #target{writer = {Writer, Monitor}} = Target) ->
    case rabbit_hot_backup_osiris:write(Chunk, Bytes, Sequence, Writer) of
        {ok, Written, Marks} -> {ok, Target#target{writer = {Written, Monitor}}, [{marked, Marks}]};
        {error, Reason} -> {error, Reason}
    end;
deliver({Exchange, RoutingKey, {Received, Form}, Bytes}, Sequence, Target) ->
    deliver({Exchange, RoutingKey, Form, Bytes}, Received, Sequence, Target);
deliver(Message, Sequence, Target) ->
    deliver(Message, now, Sequence, Target).

-spec deliver(message(), received() | now, Sequence :: non_neg_integer(), target()) ->
          {ok, target(), [outcome()]} | {error, term()}.
deliver({_, _, {_, FormSize, PropertiesSize, BodyAt, BodySize}, Bytes}, _, _, _)
  when FormSize + PropertiesSize > byte_size(Bytes); BodyAt + BodySize > byte_size(Bytes) ->
    {error, <<"a message is shorter than its declared size">>};
deliver({Exchange, RoutingKey, {Encoding, FormSize, PropertiesSize, BodyAt, BodySize}, Bytes},
        Received, Sequence, Target) ->
    <<Form:FormSize/binary, Properties:PropertiesSize/binary, _/binary>> = Bytes,
    case rabbit_hot_backup_stored_form:message(Encoding, Form, {Exchange, RoutingKey},
                                               Target#target.forms) of
        {ok, Message} ->
            enqueue(Message, Sequence, Target);
        refused ->
            deliver({Exchange, RoutingKey, Properties, binary:part(Bytes, BodyAt, BodySize)},
                    Received, Sequence, Target#target{converted = Target#target.converted + 1})
    end;
deliver(Kept, _, Sequence, #target{queue = delayed} = Target) ->
    case delay(Kept, Target) of
        ok -> {ok, Target, [{settled, [Sequence]}]};
        {error, Reason} -> {error, Reason}
    end;
deliver(Published, Received, Sequence, #target{name = {resource, VHost, _, _}} = Target) ->
    case message(Published, VHost, Target#target.release) of
        {ok, Message} ->
            enqueue(received_at(Received, Message), Sequence, Target);
        {error, Reason} ->
            {error, Reason}
    end.

-spec received_at(received() | now, tuple()) -> tuple().
%% Only a container has the annotation.
received_at(Received, Message) when is_integer(Received), element(1, Message) =:= mc ->
    mc:set_annotation(rts, Received, Message);
received_at(_, Message) ->
    Message.

-spec message(message(), VHost :: binary(), release()) -> {ok, term()} | {error, term()}.
message({Exchange, RoutingKey, Properties, Body}, VHost, Release) ->
    Content = rabbit_binary_parser:ensure_content_decoded(
                {content, ?BASIC, none, Properties, rabbit_framing_amqp_0_9_1, [Body]}),
    XName = rabbit_misc:r(VHost, exchange, Exchange),
    case Release of
        #{containers := true} -> mc_amqpl:message(XName, RoutingKey, Content);
        #{containers := false} -> rabbit_basic:message(XName, RoutingKey, Content)
    end.

-spec routable(message(), VHost :: binary(), release()) -> {ok, term()} | {error, term()}.
%% The message in the form that an exchange accepts.
routable(Published, VHost, Release) ->
    case message(Published, VHost, Release) of
        {ok, Message} when element(1, Message) =:= basic_message ->
            {ok, rabbit_basic:delivery(false, false, Message, undefined)};
        Result ->
            Result
    end.

-spec enqueue(term(), Sequence :: non_neg_integer(), target()) ->
          {ok, target(), [outcome()]} | deleted | {error, term()}.
%% Numbers the messages from 1, as a channel does. After a restart of a stream's writer, RabbitMQ
%% 3.10 resends them with these numbers in place of its own, which start at 1.
enqueue(Message, Sequence, #target{is_overdue = true, queue = Queue} = Target) ->
    case rabbit_hot_backup_queue_compat:dead_letter(Message, Queue) of
        ok -> {ok, Target, [{settled, [Sequence]}]};
        no_exchange -> enqueue(Message, Sequence, Target#target{is_overdue = false})
    end;
enqueue(Message, Sequence, #target{offset = undefined} = Target) ->
    enqueue(Message, Sequence, Target#target{offset = Sequence - 1});
enqueue(Message, Sequence,
        #target{queue = Queue, state = State, release = Release, offset = Offset} = Target) ->
    told(hand_over(Release, Queue, Message, Sequence - Offset, State), Target).

-spec hand_over(release(), term(), term(), non_neg_integer(), term()) -> term().
hand_over(#{options := true}, Queue, Message, Sequence, State) ->
    %% RabbitMQ ignores `hot_backup`. It tells a standby's queue watch that this is no client.
    rabbit_queue_type:deliver([Queue], Message, #{correlation => Sequence, flow => flow, hot_backup => true},
                              State);
hand_over(#{options := false, queue_type := Type}, Queue, Message, Sequence, State) ->
    Delivery = rabbit_basic:delivery(false, true, Message, Sequence),
    Type:deliver([Queue], setelement(tuple_size(Delivery), Delivery, flow), State).

-spec is_blocked(target()) -> boolean().
%% Whether a classic queue has to work off what this process gave it before it is given more; an
%% event says when that is over. It is slow with a long mailbox. The other types bound themselves to
%% a few messages at a time for the sake of many publishers, and are fast with more.
is_blocked(Target) ->
    type(Target) =:= <<"classic">> andalso credit_flow:blocked().

-spec event(term(), target()) ->
          {ok, target(), [outcome()]} | deleted | ignored | {error, term()}.
%% Takes a cast's or another message of the process. Before 3.9 what a queue says does not name it.
event({queue_event, _, {osiris_written, _, undefined, Sequences}}, Target) ->
    {ok, Target, [{settled, lists:usort(Sequences)}]};
event({'DOWN', Monitor, process, _, _}, #target{writer = {_, Monitor}}) ->
    {error, no_leader};
event({queue_event, Name, Event},
      #target{name = Name, state = State, release = #{queue_type := Type}} = Target) ->
    told(Type:handle_event(Name, Event, State), follow_leader(Event, Target));
event({confirm, _, _} = Event, #target{name = Name} = Target) ->
    event({queue_event, Name, Event}, Target);
event({reject_publish, _, _} = Event, #target{name = Name} = Target) ->
    event({queue_event, Name, Event}, Target);
event({ra_event, From, Event}, #target{name = Name} = Target) ->
    event({queue_event, Name, {From, Event}}, Target);
event({bump_credit, Credit}, Target) ->
    _ = credit_flow:handle_bump_msg(Credit),
    {ok, Target, []};
event({{'DOWN', Name}, _, process, Pid, Reason}, #target{name = Name, state = State} = Target) ->
    _ = credit_flow:peer_down(Pid),
    told(rabbit_queue_type:handle_down(Pid, Name, Reason, State), Target);
event({'DOWN', _, process, Pid, Reason},
      #target{state = State, release = #{tags := false, queue_type := Type}} = Target) ->
    _ = credit_flow:peer_down(Pid),
    told(Type:handle_down(Pid, Reason, State), Target);
event(_, _) ->
    ignored.

-spec follow_leader(Event :: term(), target()) -> target().
%% With each message, a stream's client may take the leader from the queue's record again.
follow_leader({stream_leader_change, Leader}, #target{queue = Queue} = Target) ->
    Target#target{queue = amqqueue:set_pid(Queue, Leader)};
follow_leader(_, Target) ->
    Target.

-spec told(term(), target()) -> {ok, target(), [outcome()]} | deleted | {error, term()}.
told({ok, State, Actions}, Target) ->
    {ok, Target#target{state = State},
     [{Outcome, [Number + Target#target.offset || Number <- Numbers]}
      || {Outcome, Numbers} <- outcomes(Actions)]};
told(eol, _) -> deleted;
told({eol, _}, _) -> deleted;
told({eol, _, _}, _) -> deleted;
told({protocol_error, _, Format, Arguments}, _) -> {error, {Format, Arguments}};
told({error, Reason}, _) -> {error, Reason}.

-spec outcomes([tuple()]) -> [outcome()].
%% Rejections have a reason before their numbers from 4.3.
outcomes(Actions) ->
    [{element(1, Action), lists:flatten([element(tuple_size(Action), Action)])}
     || Action <- Actions, is_tuple(Action),
        element(1, Action) =:= settled orelse element(1, Action) =:= rejected].

-spec blocking_alarms() -> [binary()].
%% Why the cluster blocks its publishers now: memory or disk.
blocking_alarms() ->
    lists:usort([atom_to_binary(Resource)
                 || {{resource_limit, Resource, _}, _} <- rabbit_alarm:get_alarms()]).

%% ------------------------------------------------------------------
%% Delayed messages

-spec kept(Due :: non_neg_integer(), Exchange :: binary(), Stored :: tuple()) -> message().
%% What the exchange has stored, to be published at `Due` (in milliseconds since 1970), as a message
%% that any queue keeps as it is: without properties of its own it does not expire.
%%
%% The exchange that it was published to is another one where that is bound to this one.
kept(Due, Exchange, Stored) ->
    {Published, [RoutingKey | Others], Content} = published(Stored),
    Decoded = with_hidden_keys(Others, rabbit_binary_parser:ensure_content_decoded(Content)),
    Properties = encoded_properties(Decoded),
    Body = iolist_to_binary(lists:reverse(element(6, Decoded))),
    {Exchange, RoutingKey, <<0:16>>,
     <<Due:64, (byte_size(Published)), Published/binary,
       (byte_size(Properties)):32, Properties/binary, Body/binary>>}.

-spec published(Stored :: tuple()) -> {Exchange :: binary(), RoutingKeys :: [binary()], tuple()}.
%% Up to 3.12 the exchange stores a #delivery{} with a #basic_message{}, later a container, whose
%% module is named as its record. What was stored before an upgrade stays as it is.
published(Delivery) when element(1, Delivery) =:= delivery ->
    published(element(5, Delivery));
published(Message) when element(1, Message) =:= basic_message ->
    {resource, _, exchange, Exchange} = element(2, Message),
    {Exchange, element(3, Message), element(4, Message)};
published(Container) ->
    Module = element(1, Container),
    {Module:exchange(Container), Module:routing_keys(Container),
     Module:protocol_state(Module:convert(mc_amqpl, Container))}.

-spec with_hidden_keys([binary()], tuple()) -> tuple().
%% RabbitMQ takes the header BCC away when it has read it: without it the message would not come to
%% where that says.
with_hidden_keys(RoutingKeys, Content) ->
    Properties = element(3, Content),
    Headers = case element(4, Properties) of
                  undefined -> [];
                  Known -> Known
              end,
    case RoutingKeys -- rabbit_basic:header_routes(Headers) of
        [] ->
            Content;
        Hidden ->
            Header = {<<"BCC">>, array, [{longstr, Key} || Key <- Hidden]},
            setelement(4, setelement(3, Content, setelement(4, Properties, [Header | Headers])),
                       none)
    end.

-spec encoded_properties(tuple()) -> binary().
encoded_properties({content, _, Decoded, none, _, _}) ->
    Protocol = rabbit_framing_amqp_0_9_1,
    iolist_to_binary(Protocol:encode_properties(Decoded));
encoded_properties({content, _, _, Encoded, _, _}) ->
    Encoded.

-spec delay(message(), target()) -> ok | {error, Reason :: binary()}.
%% As the exchange does with a message that is published to it; but its header x-delay, which
%% consumers see, still says for how long it was to be delayed at first.
delay({Exchange, RoutingKey, _, Kept}, #target{name = {resource, VHost, queue, _}} = Target) ->
    <<Due:64, Length:8, Published:Length/binary, Size:32, Properties:Size/binary, Body/binary>> = Kept,
    Left = max(?SHORTEST_DELAY, min(?LONGEST_DELAY, Due - erlang:system_time(millisecond))),
    case rabbit_exchange:lookup(rabbit_misc:r(VHost, exchange, Exchange)) of
        {ok, Found} ->
            {ok, Message} = routable({Published, RoutingKey, Properties, Body}, VHost,
                                     Target#target.release),
            Request = {delay_message, Found, Message, Left},
            try rabbit_hot_backup_guard:call(delayed, {?DELAYING, node()}, Request, infinity) of
                {ok, _} -> ok
            catch
                error:{turned_off, Why} -> {error, Why};
                exit:_ -> {error, <<"the plugin rabbitmq_delayed_message_exchange has stopped">>}
            end;
        {error, not_found} ->
            {error, <<"there is no exchange ", Exchange/binary, " in vhost ", VHost/binary>>}
    end.
