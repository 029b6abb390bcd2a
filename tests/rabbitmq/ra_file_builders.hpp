// Builds the files of a quorum queue, for the tests and the fuzzer of its reader.
#pragma once

#include "erlang_port/external_term.hpp"
#include "sidecar/base/big_endian.hpp"
#include "sidecar/rabbitmq/queue/quorum_queue.hpp"
#include "sidecar/rabbitmq/zlib_checksums.hpp"
#include "tests/rabbitmq/memory_directory.hpp"

#include <array>

namespace ra_files {

using erlang::atom;
using erlang::Term;
using erlang::tuple;
using hot_backup::to_big_endian;

inline const std::string wal_path = "quorum/rabbit@a/00000001.wal";

inline std::string external(const Term& term) {
    std::string bytes;
    erlang::encode_message(term, bytes);
    return bytes;
}

inline Term pid(std::uint64_t number) {
    return erlang::Opaque{
        erlang::Opaque::Kind::pid,
        std::string("\x58\x77\1a") + to_big_endian(number, 4) + std::string(8, '\0')};
}

inline Term message_of(char body, const Term& annotations) {
    const auto content =
        tuple({atom("content"), erlang::integer(60), atom("none"), erlang::binary("00"),
               atom("none"), erlang::list({erlang::binary({&body, 1})})});
    return tuple({atom("mc"), atom("mc_amqpl"), content, annotations});
}

// The queue "größe" of one node, with all its entries in the write-ahead log.
struct Member {
    harness::MemoryDirectory directory;
    std::uint64_t index = 0;
    std::uint64_t term = 1;
    std::int64_t now = 1000;

    // `settings` are pairs of an Erlang map as text, each after a comma.
    explicit Member(std::int64_t version, const std::string& settings = {}) {
        directory.files["quorum/rabbit@a/UID/config"] =
            "#{id => {'%2F_q',rabbit@a}, uid => <<\"UID\">>, cluster_name => '%2F_q',\n"
            "initial_members => [{'%2F_q',rabbit@a}], log_init_args => #{uid => <<\"UID\">>},\n"
            "machine => {module,rabbit_fifo, #{name => '%2F_q',\n"
            "queue_resource => {resource,<<\"/\">>,queue,<<\"gr\xF6\xDF\x65\"/utf8>>}" +
            settings + "}}}.";
        directory.files[wal_path] = "RAWA\1";
        append(external(tuple({atom("noop"), erlang::map({{"ts", now}}), version})));
    }

    void append(const std::string& entry) {
        const auto checked = to_big_endian(++index, 8) + to_big_endian(term, 8) + entry;
        directory.files[wal_path] += to_big_endian(3, 5) + "UID" +
                                     to_big_endian(hot_backup::adler32_of(checked), 4) +
                                     to_big_endian(entry.size(), 4) + checked;
    }

    void apply(std::vector<Term> command) {
        append(external(tuple({atom("$usr"), erlang::map({{"ts", now}}), tuple(std::move(command)),
                               atom("noreply")})));
    }

    // As `recover-cluster` does without a majority.
    void force_members() {
        append(external(tuple(
            {atom("$ra_cluster_change"), atom("undefined"), erlang::map({}), atom("no_reply")})));
    }

    hot_backup::RaLog log() {
        return hot_backup::RaSystem(directory, "rabbit@a").open_server("UID");
    }

    std::unique_ptr<hot_backup::QueueContents> open() {
        hot_backup::RaSystem system(directory, "rabbit@a");
        return hot_backup::open_quorum_queue(std::array{&system}, "/", "größe");
    }
};

}  // namespace ra_files
