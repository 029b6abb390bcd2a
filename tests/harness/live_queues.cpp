#include "tests/harness/live_queues.hpp"

#include "tests/harness/wait.hpp"

namespace harness {

std::string lookup_queue(const std::string& vhost, const std::string& queue) {
    // As numbers, because a name may have any bytes.
    const auto binary = [](const std::string& text) {
        std::string bytes;
        for (const char byte : text) {
            bytes += (bytes.empty() ? "" : ",") + std::to_string(static_cast<unsigned char>(byte));
        }
        return "<<" + bytes + ">>";
    };
    return "{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(" + binary(vhost) + ", queue, " +
           binary(queue) + ")), ";
}

std::optional<std::size_t> depth_of(const Broker& broker, const std::string& queue,
                                    const std::string& vhost) {
    // A consistent query, because a new leader has not applied the end of its log yet.
    const auto query = lookup_queue(vhost, queue) + R"(
        case amqqueue:get_pid(Q) of
            {Member, _} ->
                catch begin
                    {ok, _, Leader} = ra:members({Member, node()}),
                    {ok, N, _} = ra:consistent_query(Leader, {rabbit_fifo, query_messages_total, []}),
                    N
                end;
            _ -> proplists:get_value(messages, rabbit_amqqueue:info(Q, [messages]))
        end.)";
    return broker.eval(query).as_unsigned();
}

void await_depth(const Broker& broker, const std::string& queue, std::size_t messages) {
    wait_for(std::to_string(messages) + " messages in " + queue,
             [&] { return depth_of(broker, queue) == messages; });
}

void await_stream_replica(const Broker& broker, const std::string& vhost,
                          const std::string& stream) {
    // After a boot, even the lookup fails until the stream is recovered.
    const auto is_running = "catch begin " + lookup_queue(vhost, stream) + R"(
        {ok, Pid} = rabbit_stream_coordinator:local_pid(maps:get(name, amqqueue:get_type_state(Q))),
        is_process_alive(Pid) end.)";
    wait_for("the local replica of " + stream,
             [&] { return broker.eval(is_running).is_atom("true"); });
}

}  // namespace harness
