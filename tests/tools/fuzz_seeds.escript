#!/usr/bin/env escript
%% Writes valid inputs for every fuzzer, to DIRECTORY/TARGET/. Without them a fuzzer
%% seldom gets past the atoms and magic numbers of a format. Each target describes its input.
-mode(compile).

-spec main([string()]) -> ok.
main([Directory]) ->
    Targets = [{fuzz_classic_queue, classic_queues()}, {fuzz_quorum_queue, quorum_queues()},
               {fuzz_stored_form, stored_forms()}, {fuzz_stream_queue, streams()},
               {fuzz_cloud_settings, cloud_settings()}, {fuzz_external_term, external_terms()},
               {fuzz_json_value, json_texts()}, {fuzz_message_input, json_texts()},
               {fuzz_content_filter, encoded_messages()}, {fuzz_xml, xml_documents()},
               {fuzz_classic_recovery, classic_segments()},
               {fuzz_backup_listing, [[json("[['/','q','quorum']]\n"), <<0:256, 2, 500:64>>]]},
               {fuzz_node_configuration, configuration_files()}, {fuzz_message_log, spools()},
               {fuzz_undo_log, undo_spools()}, {fuzz_recovery_file, recovery_files()},
               {fuzz_wal_index, [<<0:At/unit:8, 1>> || At <- [0, 9, 14, 32, 40, 66, 69, 500]]}],
    [write(filename:join([Directory, Target, integer_to_list(erlang:phash2(Seed))]), Seed)
     || {Target, Seeds} <- Targets, Seed <- Seeds],
    ok.

write(Path, Bytes) ->
    ok = filelib:ensure_dir(Path),
    ok = file:write_file(Path, Bytes).

recovery_files() ->
    Sample = filename:join(filename:dirname(escript:script_name()), "../recover/3.0.0.recovery"),
    {ok, Text} = file:read_file(Sample),
    [Text, "format = 1\r\ndestination = /a\r\ndestination = gs://b/c"].

%% ---- The message log

spools() ->
    Mark = fun(Count, Flags) -> <<2, 7:64, Count:64, 900000:64, 0:64, 5:64, Flags, 1:16, "/q">> end,
    Taps = [<<3, 1:64, 1>>, Mark(0, 1), <<1, 7:64, 1:64, 9:64, 0:64, "a">>, <<5, 9:64, "p">>, <<>>,
            Mark(3, 1), <<1, 7:64, 4:64, 1500000:64, 0:64, "b">>, Mark(4, 3), <<4, 1600000:64>>],
    Entry = term_to_binary({'$usr', #{ts => 1000}, {e, 1, <<"a">>}, noreply}),
    [[0 | [[byte_size(Body), Body] || Body <- Taps]],
     [1, "RAWA", 1 | [<<1:40, "U", 0:32, (byte_size(Entry)):32, Index:64, 1:64, Entry/binary>>
                      || Index <- [1, 2, 2, 5]]],
     <<2, "RHML", 1, 1:32, 16:32, 0:128, 0:64, 0:32, 1:16, 0:320, 0:32, 1:32, 1:64, 2:64, 0:64,
       9:64, 0:64>>].

undo_spools() ->
    Mark = fun(Run, State, Kind) ->
                   <<1, Run:64, Run:64, Run:64, 1, State, 1:32, "/", 1:32, "q", 8:32, Run:64, 0:32,
                     Kind:64, 9:64, Kind, 9:64, Run:64, 0:64, 7:64, 0:64, 9:64, 0:32, 0:32>>
           end,
    Removal = <<1:32, "/", 1:32, "q", 1, 0, 9:64, 1:32, "U", 1:64, 1:64>>,
    Gaps = <<1:32, 0:64, 1, 1:64, 2:64, 0:32>>,
    Entry = <<3:64, 1:64, 1:32, "a">>,
    Records = [{0, Mark(1, 1, 0)}, {0, <<2, 2:64, 1>>}, {0, Mark(5, 0, 1)}, {0, Mark(5, 1, 2)},
               {1, [<<1:64, 1:64, 3:64, 4:64>>, Entry]},
               {1, [<<0:256>>, "b"]},
               {1, <<1:1, 1:63, 1:64, 4:64, 5:64, 4:64, 1:64, 16:32, 41:64, 41:64>>},
               {2, [Removal, <<0:96, 1:32, 3:64, 4:64, 1, 0:64>>]}, {2, Entry},
               {3, <<1:64, 1:64, 3:32, "5-1">>},
               {4, [<<1:64, 0:32, 5:64, 0:32, 1:32, 1:32, "U", 0:128, 1:32, 1:128>>, Gaps]}],
    [[[File, iolist_size(Body), Body] || {File, Body} <- Records],
     ["RHUL", 1, <<0:96, 1:32>>, Removal, Gaps]].

%% ---- Texts and terms

cloud_settings() ->
    ["DefaultEndpointsProtocol=https;AccountName=a;AccountKey=a2V5;EndpointSuffix=example",
     "BlobEndpoint=http://127.0.0.1/a;SharedAccessSignature=sv=1&sig=a%2B", "?sv=1&sp=rw&sig=a%2B",
     json("{'access_token': 't', 'expires_in': 3600}"), "s3://bucket/a/b", "gs://bucket"].

configuration_files() ->
    ["A='-proto_dist inet6_tls' # x\nexport CTL_ERL_ARGS=\"$A ${B:--ssl_dist_opt} \\\n "
     "client_verify a\"",
     lists:duplicate(64, "A=x$A$A\n"),
     "QUORUM_DIR=/q; SERVER_START_ARGS=\"-config /a -ra wal_data_dir '/w'\"",
     "{host, {16#fd00,0,0,0,0,0,0,1}, [\"a\"]}.\n{lookup, [file]}. % x",
     "[{ra, [{wal_data_dir, \"/w\"}, {certfile, <<\"/c\">>}]}].",
     "[{client, [{certs_keys, [#{certfile => <<\"/c\"/utf8>>}]}, {versions, ['tlsv1.3']},\n"
     "  {depth, 2}, {verify_fun, {fun(_, _, S) -> {valid, S} end, []}}, {cacertfile, ~\"/a\"},\n"
     "  {crl_check, peer}, {crl_cache, {ssl_crl_hash_dir, {internal, [{dir, \"/d\"}]}}}]}].",
     "raft.data_dir = /q\ndefault_pass = $(<secret)\nssl_options.keyfile = /k\n"].

external_terms() ->
    [term_to_binary(Term) || Term <- [state(9), stored_terms(), [-1, 0.5, "text" | tail]]].

json_texts() ->
    [json("{'body': 'a\\n\\u00e9\\ud83d\\ude00', 'exchange': '', 'routing_key': 'k', 'properties': "
          "{'priority': 5, 'headers': {'a': [-1, 2.5e3, true, null, {'b': 'c'}]}}}"),
     json("{'body': {'$base64': 'AP8='}}\n{'body': ''}\n"),
     json("[{'payload': 'AP8=', 'payload_encoding': 'base64', 'properties': []}]")].

encoded_messages() ->
    Text = hd(json_texts()),
    Utf16 = unicode:characters_to_binary(Text, utf8, {utf16, little}),
    Headers = <<1, "a", $A, 12:32, $F, 7:32, 1, "b", $I, 7:32>>,
    [[7 + length(Encoding) + byte_size(Headers), <<16#6000:16>>, length(Encoding), Encoding,
      <<(byte_size(Headers)):32>>, Headers, Body]
     || {Encoding, Body} <- [{"latin1", Text}, {"gzip:utf-16", zlib:gzip(Utf16)},
                             {"deflate", zlib:zip(Text)}, {"zlib", zlib:compress(Text)},
                             {"", [255, 254, Utf16]}, {"br", "id\r\n\"a,b\"\n"}]].

json(Text) -> string:replace(Text, "'", "\"", all).

xml_documents() ->
    ["<?xml version=\"1.0\"?><List xmlns=\"n\"><Key>a&amp;&#233;&#x41;</Key><Prefix/></List>",
     "<Error><!-- comment --><Code><![CDATA[<x>]]></Code></Error>"].

%% ---- Classic queues: index version 2, then 1

classic_segments() ->
    Header = <<2, 0:64, 4096:64, 0:344>>,
    [["RCQI", Header, Index, "||RCQS", Header, Store, "||", Shared]
     || [Index, _, Store, _, Shared | _] <- classic_queues()].

classic_queues() ->
    Term = term_to_binary({message, [<<"body">>]}),
    Size = byte_size(Term),
    Shared = <<(16 + Size):64, 7:128, Term/binary, 255>>,
    Index = <<1, 1, 0, 2, 64:64, Size:32, 0:128, 1, 1, 0, 2, (72 + Size):64, Size:32, 0:128,
              1, 1, 0, 1, 7:128, 0:96>>,
    Store = [<<Size:32, 0:32>>, Term, <<Size:32, 1, (erlang:crc32(Term)):16, 0>>, Term],
    Segment = [<<16#c000:16, 1:128, 0:96, Size:32>>, Term,
               <<16#4000:16, 16#c001:16, 7:128, 0:128>>],
    Journal = [<<0:2, 2:62, 2:128, 0:96, Size:32>>, Term, <<3:2, 0:62>>],
    Message = term_to_binary(message(#{id => <<7:128>>, x => <<>>, rk => [<<"q">>]})),
    SharedV2 = <<3, (21 + byte_size(Message)):32, 7:128, Message/binary>>,
    [lists:join("||", [Index, Store, "", "", "", "", [1, SharedV2, <<2, 7:32, 0:16>>, SharedV2]]),
     lists:join("||", [Index, Store, Shared, "", "", "", "",
                       [<<1, 0:128, 2, 4:64, Size:64>>, Term, <<0, 0:128>>]]),
     lists:join("||", [Index, Store, [Shared, <<0:80>>, Shared]]),
     lists:join("||", ["", "", Shared, Segment, Journal, "{segment_entry_count, 2048}."])].

%% ---- Streams: a batch of three records in each codec, and a further index record

streams() ->
    Plain = <<40:32, (binary:copy(<<"x">>, 40))/binary, 0:32, 2:32, "yz">>,
    Snappy = <<16#361000000028789a0100240000000000000002797a:168>>,
    Batches = [{0, Plain}, {1, zlib:gzip(Plain)}, {2, Snappy},
               {2, <<255, 6:24/little, "sNaPpY", 0, 25:24/little, 0:32, Snappy/binary>>},
               {3,
                <<16#04224d18604082140000005f0000002878010014a00000000000000002797a00000000:280>>},
               {4, <<16#28b52ffd20368d00004800000028780002797a020060104aa005:208>>}],
    [<<1, 29, 1:64, 0:64, 1:64, 8:32, 1, 1:32, "x">>
     | [<<3, 0, 1:1, Codec:3, 0:4, 3:16, 54:32, (byte_size(Batch)):32, Batch/binary>>
        || {Codec, Batch} <- Batches]].

%% ---- Quorum queues

quorum_queues() ->
    Entry = [131, entries([enqueue()])],
    Size = iolist_size(Entry),
    AfterSnapshot = [{timeout, expire_msgs}, {down, pid(1), normal}, {purge},
                     {update_config, #{dead_letter_handler => undefined}}, enqueue()],
    [[0, 8,
      ", max_length => -1, delayed_retry => {all,1,9}, 'a b' => [\"\\101\",<<1,\"y\"/utf8>>,#{}]"],
     [1, 7, [[<<64, 0:48, Size:32, Index:64, Term:64>>, Entry]
             || {Index, Term} <- [{2, 1}, {3, 1}, {3, 2}]]],
     [2, 7, <<2:16, 2:16>>, [<<Index:64, 1:64, 72:64, Size:32, 0:32>> || Index <- [2, 3]], Entry],
     [4, 3, entries([enqueue(), subscribe(3, 1)]), bare({noop, #{ts => 2000}, 8})]]
        ++ [[3, Version, bare(state(Version)), entries(AfterSnapshot)] || Version <- [3, 7, 8, 9]]
        ++ [[4, Version, entries(Log)] || Version <- [3, 7, 8, 9], Log <- logs(Version)].

logs(Version) ->
    Publish = [enqueue(), {e, 1, message(#{p => 9}), {2, 1}}, {e, 2, message(#{ttl => 50}), {2, 1}}]
        ++ [{e, 3, message(#{dt => 1100}), {2, 1}} || Version >= 9],
    Start = Publish ++ [subscribe(Version, 1)],
    Id = consumer_id(1),
    [Start
         ++ [{return, Id, [0]}, {discard, Id, [1]}, {settle, Id, [2]}, {checkout, Id, cancel, #{}},
             {checkout, consumer_id(2), {dequeue, settled}, #{}}, {purge}],
     [{update_config, #{dead_letter_handler => at_least_once, overflow_strategy => reject_publish,
                        delivery_limit => 1, msg_ttl => 5000, delayed_retry => {all, 100, 1000}}}
      | Start]
         ++ [{modify, Id, [0], true, false, #{<<"x-opt-delivery-time">> => 9000}},
             {modify, Id, [1], true, true, #{<<"a">> => 1}},
             {dlx, {checkout, pid(3), 1}}, {dlx, {settle, [0]}}, {timeout, expire_msgs}]
         ++ [{delayed_cmd, {retry, all}} || Version >= 8],
     [{update_config, #{dead_letter_handler => undefined, single_active_consumer_on => true,
                        max_length => 2, max_bytes => 99}}
      | Start]
         ++ [subscribe(Version, 2), {down, pid(1), noconnection}]
         ++ [{timeout, Timer} || Version >= 8,
                                 Timer <- [{consumer_disconnected_timeout, 6},
                                           evaluate_consumer_timeout]]
         ++ [{nodeup, a}, {down, pid(2), normal}, {purge_nodes, [a]}],
     [enqueue(), subscribe(Version, 1),
      {modify, Id, [0], false, false,
       #{<<"x-opt-delivery-time">> => 9000, <<"x-opt-deferral-token">> => <<"t">>}},
      {delayed_cmd, {assign_deferred, 3, [<<"t">>]}}],
     [{register_enqueuer, pid(9)}, enqueue(), {checkout, Id, {auto, {credited, 0}}, #{}},
      {credit, 4, 2, 0, true}, {requeue, 4, 0, 3, [1 | 9000], message(#{})},
      {checkout, Id, remove, #{}},
      {enqueue, undefined, undefined, {basic_message, x, [], content(<<0, 0>>), <<>>, true}}]].

state(9) ->
    Delayed = setelement(4, element(18, state(8)), #{<<"t">> => [[1020 | 1]]}),
    erlang:append_element(setelement(18, state(8), Delayed), #{});
state(Version) ->
    Message = [1 | #{size => 1, expiry => 9000, delivery_count => 1}],
    Lane = {[], [Message]},
    {Key, Ready, Held, Bytes} =
        case Version of
            3 -> {consumer_id(1), Lane, Message, 2};
            7 -> {1, {rabbit_fifo_q, {[], []}, Lane, 1, 0}, Message, 2};
            8 -> {1, {rabbit_fifo_pq, #{27 => Lane}}, {9000, Message}, 3}
        end,
    Consumer = fun(N) ->
        {consumer, {consumer_cfg, #{}, pid(N), <<"t">>, {simple_prefetch, 2}, auto, 0, 20},
         up, 1, #{0 => Held}, 1, 1, [], []}
    end,
    Settings = {cfg, q, r, 0, at_least_once, 0, reject_publish, 5, undefined, competing, 2, 0,
                undefined, 0, {all, 100, 1000}},
    DeadLetters = {dlx, {worker, pid(3), 1, #{0 => [rejected | Message]}, 1},
                   {[], [[expired | Message]]}},
    {rabbit_fifo, Settings, Ready, 0, {1, [[1, 1 | 9000]], []}, 0, #{pid(9) => {enqueuer, 1}}, 0, 0,
     #{Key => Consumer(1)}, {pqueue, [{0, {queue, [], [Key], 1}}]}, DeadLetters, Bytes, 0,
     [{consumer_id(2), Consumer(2)}], 0, 0,
     {delayed, {1, {[1020 | 1], Message, nil, nil}}, {1020, 1}, #{<<"t">> => [1020 | 1]}}}.

entries(Commands) ->
    [bare({'$usr', #{ts => 1000 + 10 * N}, Command, {notify, 1, pid(9)}})
     || {N, Command} <- lists:enumerate(Commands)].

subscribe(3, N) ->
    {checkout, consumer_id(N), {auto, 2, simple_prefetch},
     #{prefetch => 2, args => [{<<"x-priority">>, long, N}]}};
subscribe(_, N) ->
    {checkout, consumer_id(N), {auto, {simple_prefetch, 2}}, #{timeout => 20, priority => N}}.

enqueue() -> {enqueue, undefined, undefined, message(#{})}.
message(Annotations) -> {mc, mc_amqpl, content(<<0, 0>>), Annotations}.
content(Properties) -> {content, 60, none, Properties, none, [<<"b">>]}.
consumer_id(N) -> {<<"t">>, pid(N)}.
pid(N) -> binary_to_term(<<131, 88, 119, 1, "a", N:32, 0:64>>).

bare(Term) ->
    <<131, Bytes/binary>> = term_to_binary(Term, [{minor_version, 2}]),
    Bytes.

%% ---- Stored forms: two stream records, and a term of each kind

stored_forms() ->
    Death = sized(16#c1, [2, symbol("queue"), text("q")]),
    Header = section(16#70, 16#c0, [16#41, <<16#50, 5>>, <<16#52, 9>>]),
    Annotations = section(16#72, 16#c1, [symbol("x-exchange"), text("e"), symbol("x-routing-key"),
                                         text("k"), symbol("x-basic-delivery-mode"), <<16#50, 2>>,
                                         symbol("x-cc"), sized(16#c0, [1, text("c")]),
                                         symbol("x-opt-deaths"), sized(16#c0, [1, Death])]),
    [[Header, Annotations, bare_message()],
     [<<0, 16#53, 16#77>>, text("v"), section(16#78, 16#c1, [symbol("f"), 16#40])]
     | [term_to_binary(Term) || Term <- stored_terms()]].

stored_terms() ->
    Death = {{<<"q">>, expired},
             {death, <<"e">>, [<<"k">>], 3, #{first_time => 5000, last_time => 6000, ttl => 7}}},
    Table = <<1, "aS", 1:32, "v", 1, "bA", 2:32, "t", 1, 1, "cF", 3:32, 1, "dV">>,
    Encoded = <<16#b940:16, 1, "t", (byte_size(Table)):32, Table/binary, 2, 5, 1, "7", 9:64>>,
    Headers = [{<<"z">>, double, 0.5}, {<<"a">>, array, [{byte, -1}, {void, undefined}]},
               {<<"t">>, table, [{<<"d">>, decimal, {1, 2}}, {<<"s">>, longstr, <<"s">>}]}],
    Decoded = erlang:make_tuple(15, undefined, [{1, 'P_basic'}, {4, Headers}, {5, 2}, {11, 9}]),
    Values = [{ushort, 9}, {float, 0.5}, true, {map, [{{utf8, <<"k">>}, {uuid, <<1:128>>}}]}],
    Mqtt = #{'Content-Type' => <<"t">>, 'Correlation-Data' => <<255>>,
             'Response-Topic' => <<"a/b">>,
             'User-Property' => [{<<"k">>, <<"v">>}], 'Message-Expiry-Interval' => 3},
    [{basic_message, {resource, <<"/">>, exchange, <<"e">>}, [<<"k">>],
      {content, 60, Decoded, none, none, [<<"b">>]}, <<>>, true},
     {mc, mc_amqpl, content(Encoded),
      #{x => <<"e">>, rk => [<<"k">>], p => 5, ts => 1700000000999, ttl => 7, d => false,
        deaths => [Death], <<"x-a">> => true, <<"timestamp_in_ms">> => 1 bsl 70}},
     {mc, mc_amqp, {v1, [{{symbol, <<"x-opt">>}, {list, Values}}], bare_message(), 0, 0, 0, 16#75},
      #{deaths => {deaths, first, last, maps:from_list([Death])}}},
     {mc, mc_mqtt, {mqtt_msg, false, 1, <<"t">>, false, 1, [<<"b">>, "o"], Mqtt, 0}, #{}}].

bare_message() ->
    Time = <<16#83, 5000:64>>,
    iolist_to_binary(
        [section(16#73, 16#c0, [<<16#98, 1:128>>, sized(16#a0, "u"), 16#40, text("s"),
                                text("/queues/a%2Fb"), <<16#53, 1>>, symbol("t"), symbol("e"), Time,
                                Time]),
         section(16#74, 16#c1, [text("i"), <<16#54, 255>>, text("f"), <<16#82, 1.0/float>>,
                                text("a"), sized(16#e0, [2, 16#50, 1, 2]),
                                text("m"), sized(16#c1, [2, text("k"), 16#41])]),
         <<0, 16#53, 16#75>>, sized(16#a0, "b")]).

section(Descriptor, Code, Items) -> [0, 16#53, Descriptor, sized(Code, [length(Items) | Items])].
text(Text) -> sized(16#a1, Text).
symbol(Text) -> sized(16#a3, Text).
sized(Code, Bytes) -> [Code, iolist_size(Bytes), Bytes].
