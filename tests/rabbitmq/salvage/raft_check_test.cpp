// The check of the Ra systems: what it reports, and what the strict reader finds in its repairs.
#include "sidecar/rabbitmq/salvage/raft_check.hpp"

#include "erlang_port/term_view.hpp"
#include "sidecar/rabbitmq/salvage/ra_remains.hpp"
#include "tests/rabbitmq/ra_file_builders.hpp"

#include <catch2/catch.hpp>

#include <random>

namespace raft_check_cases {

using namespace hot_backup;
using erlang::atom;
using erlang::Term;
using erlang::tuple;
using ra_files::external;
using Bodies = std::vector<std::string>;

const std::string node = "rabbit@a";

Bodies numbered(const std::string& prefix, int first, int last) {
    Bodies bodies;
    for (int n = first; n <= last; ++n) {
        bodies.push_back(prefix + std::to_string(n) + ';');
    }
    return bodies;
}

// A Ra system, whose queues have names of one letter.
struct System {
    struct Server {
        std::uint64_t writer = 0;
        std::vector<std::string> entries = {};
        std::int64_t sequence = 0;
        bool is_named = false;
    };

    harness::MemoryDirectory files;
    std::string directory;
    std::string wal = directory + "/00000002.wal";
    std::map<std::string, Server> servers;
    std::map<std::string, std::string> names;
    std::map<std::string, RaProgress> progress;

    explicit System(const std::string& system = "quorum") : directory(system + '/' + node) {
        files.files[wal] = "RAWA\1";
    }

    static std::string uid(const std::string& name) {
        return "2F_" + name + std::string(12, name[0]);
    }
    std::string path(const std::string& name, const std::string& file) const {
        return directory + '/' + uid(name) + '/' + file;
    }

    void start(const std::string& name, const std::string& server, const std::string& config,
               std::int64_t version) {
        const auto writer = servers.size();
        servers[name].writer = writer;
        files.files[path(name, "config")] = config;
        names[uid(name)] = server;
        append(name, atom("undefined"));
        append(name, tuple({atom("noop"), erlang::map({{"ts", std::int64_t{1}}}), version}));
    }

    void declare(const std::string& name, std::int64_t version = 7) {
        start(name, "%2F_" + name,
              quorum_queue_config(uid(name), "%2F_" + name, node, {"/", name}, 0), version);
    }

    void append(const std::string& name, const Term& term) {
        auto& server = servers.at(name);
        const auto index = server.entries.size();
        const auto& entry = server.entries.emplace_back(external(term));
        const auto checked = to_big_endian(index, 8) + to_big_endian(1, 8) + entry;
        files.files[wal] +=
            std::exchange(server.is_named, true)
                ? to_big_endian(0x400000 + server.writer, 3)
                : to_big_endian(server.writer, 3) + to_big_endian(uid(name).size(), 2) + uid(name);
        files.files[wal] +=
            to_big_endian(adler32_of(checked), 4) + to_big_endian(entry.size(), 4) + checked;
    }

    void apply(const std::string& name, std::vector<Term> command) {
        append(name, tuple({atom("$usr"), erlang::map({{"ts", std::int64_t{2}}}),
                            tuple(std::move(command)), atom("noreply")}));
    }

    void publish(const std::string& name, const Bodies& bodies) {
        for (const auto& body : bodies) {
            apply(name, {atom("enqueue"), ra_files::pid(1), ++servers.at(name).sequence,
                         tuple({atom("mc"), atom("mc_amqpl"),
                                tuple({atom("content"), Term(), Term(), erlang::binary(""), Term(),
                                       erlang::list({erlang::binary(body)})}),
                                erlang::map({})})});
        }
    }

    void get(const std::string& name) {
        apply(name, {atom("checkout"), tuple({erlang::binary("get"), ra_files::pid(2)}),
                     tuple({atom("dequeue"), atom("settled")}), erlang::map({})});
    }

    // Moves all entries into segments.
    void roll_over() {
        for (auto& [name, server] : servers) {
            constexpr std::uint64_t slots = 32;
            std::string table = "RASG" + to_big_endian(2, 2) + to_big_endian(slots, 2);
            std::string data;
            for (std::size_t index = 0; index < server.entries.size(); ++index) {
                const auto& entry = server.entries[index];
                table += to_big_endian(index, 8) + to_big_endian(1, 8) +
                         to_big_endian(8 + 32 * slots + data.size(), 8) +
                         to_big_endian(entry.size(), 4) + to_big_endian(crc32_of(entry), 4);
                data += entry;
            }
            table.resize(8 + 32 * slots);
            files.files[path(name, "00000001.segment")] = table + data;
            server.is_named = false;
        }
        files.files[wal] = "RAWA\1";
    }

    void write_tables() {
        for (const auto& [name, server] : servers) {
            progress[uid(name)] = {1, server.entries.size() - 1};
        }
        files.files[directory + "/names.dets"] = ra_names_file(names);
        files.files[directory + "/meta.dets"] = ra_meta_file(progress);
    }

    void spoil(const std::string& file, const std::string& text) {
        auto& content = files.files.at(file);
        content.replace(content.find(text), 2, "XX");
    }
};

Findings findings_of(RepairedDirectory& data) {
    NodeCheck check{data, node, {}};
    check_raft_systems(check);
    return check.findings;
}

struct Checked {
    RepairedDirectory data;
    Findings findings = findings_of(data);

    explicit Checked(System& system) : data(system.files) {}

    Bodies bodies(const std::string& name) {
        RaSystem system(data, node);
        const auto queue = open_quorum_queue(std::array{&system}, "/", name);
        Bodies found;
        for (std::uint64_t n = 0; n < queue->counts().messages; ++n) {
            erlang::TermView::of_message(queue->read(n).bytes)[2][5].for_each(
                [&](erlang::TermView body) { found.emplace_back(body.binary()); });
        }
        return found;
    }

    QueueLoss loss(const std::string& name) const {
        const auto found =
            std::ranges::find(findings.queues, QueueName{"/", name}, &FoundQueue::name);
        REQUIRE(found != findings.queues.end());
        return found->loss;
    }

    bool is_flagged(const std::string& name) const {
        const auto found = loss(name);
        return found.known > 0 || found.possible || found.duplicates;
    }

    // The paths with damage.
    Bodies blamed() const {
        Bodies paths;
        for (const auto& damage : findings.damage) {
            paths.push_back(damage.path);
        }
        paths.erase(std::unique(paths.begin(), paths.end()), paths.end());
        return paths;
    }

    // Whether the repaired files would pass the check.
    bool is_sound() {
        RepairedDirectory again(static_cast<DataDirectory&>(data));
        return findings_of(again).damage.empty();
    }
};

System& with_two_queues(System& system) {
    system.declare("A");
    system.declare("B");
    for (int n = 1; n <= 9; ++n) {
        system.publish("A", numbered("a", n, n));
        system.publish("B", numbered("b", n, n));
    }
    system.write_tables();
    return system;
}

TEST_CASE("what a crash leaves of a Ra system is no damage") {
    System system;
    with_two_queues(system);
    const auto applied = system.files.files[system.wal].size();
    System imitated;
    system.publish("A", {with_two_queues(imitated).files.files[imitated.wal].substr(0, 300)});
    system.files.files[system.path("A", "snapshots/1_9/snapshot.dat")] = "RASN";
    system.files.files[system.path("A", "00000001.segment")] = "";
    const auto whole = system.files.files[system.wal];
    for (auto size = applied; size < whole.size(); size += 3) {
        for (const std::size_t zeros : {0U, 600U}) {
            system.files.files[system.wal] = whole.substr(0, size) + std::string(zeros, '\0');
            Checked checked(system);
            INFO(size - applied);
            REQUIRE(checked.blamed().empty());
            REQUIRE(checked.data.replaced_files().empty());
            REQUIRE_FALSE(checked.is_flagged("A"));
        }
    }
}

TEST_CASE("the name of a Ra server may have letters of Latin-1 without quotes") {
    const std::string name = "prod_Gr\xF6\xDF";
    const auto config = check_ra_server_config(
        "#{id => {" + name + ",rabbit@a},cluster_name => " + name +
            ",uid => <<\"U\">>,log_init_args => #{uid => <<\"U\">>},initial_members => [],"
            "machine => {module,other,#{}}}.",
        "U", node);
    CHECK(config.is_intact);
    CHECK(config.server == "prod_Größ");
}

TEST_CASE("a Ra configuration that Erlang cannot parse is corrupt") {
    const auto is_intact_with = [](const std::string& fields) {
        const auto text = "#{id => {s,rabbit@a},cluster_name => s,uid => <<\"U\">>," + fields +
                          "log_init_args => #{uid => <<\"U\">>},initial_members => [],"
                          "machine => {module,other,#{}}}.";
        return check_ra_server_config(text, "U", node).is_intact;
    };
    CHECK(is_intact_with("metrics_labels => {-1,<<>>,<<\"a\"/utf8>>,<<1,2>>,[1,2],','},"));
    for (const auto* fields : {"metr\x96\x9C\x8C\xA0labels => a,", "a => b ", "a => {b c},",
                               "a => [b,],", "a => {b,,c},", "a => ,,", "a => {b.c},"}) {
        CAPTURE(fields);
        CHECK_FALSE(is_intact_with(fields));
    }
}

TEST_CASE("a deleted quorum queue is neither damage nor a queue") {
    System system;
    with_two_queues(system);
    system.append("B", tuple({atom("$ra_cluster"), erlang::map({}), atom("delete"), Term()}));
    if (GENERATE(false, true)) {
        system.files.files.erase(system.path("B", "config"));
    }
    const Checked checked(system);
    CHECK(checked.blamed().empty());
    CHECK(checked.findings.queues.size() == 1);
}

TEST_CASE("a damaged record of the write-ahead log costs only its message") {
    System system;
    with_two_queues(system).spoil(system.wal, "a5;");
    Checked checked(system);
    auto expected = numbered("a", 1, 9);
    std::erase(expected, "a5;");
    CHECK(checked.blamed() == Bodies{system.wal});
    CHECK(checked.bodies("A") == expected);
    CHECK(checked.loss("A").known == 1);
    CHECK_FALSE(checked.loss("A").possible);
    CHECK(checked.bodies("B") == numbered("b", 1, 9));
    CHECK_FALSE(checked.is_flagged("B"));
    CHECK(checked.data.is_unchanged(system.path("B", "config")));
}

TEST_CASE("acknowledgements count after a forced change of the members") {
    System system;
    system.declare("A");
    system.publish("A", numbered("a", 1, 2));
    system.append("A", tuple({atom("$ra_cluster_change"), atom("undefined"), erlang::map({}),
                              atom("no_reply")}));
    system.get("A");
    system.publish("A", numbered("a", 3, 4));
    system.spoil(system.wal, "a3;");
    CHECK(Checked(system).bodies("A") == Bodies{"a2;", "a4;"});
}

TEST_CASE("acknowledgements count only up to a gap in the log") {
    System system;
    system.declare("A");
    system.publish("A", numbered("a", 1, 2));
    system.get("A");
    system.publish("A", numbered("a", 3, 4));
    system.get("A");
    system.spoil(system.wal, "a3;");
    Checked checked(system);
    CHECK(checked.bodies("A") == Bodies{"a2;", "a4;"});
    CHECK(checked.loss("A").possible);
    CHECK(checked.loss("A").duplicates);
}

TEST_CASE("a removed write-ahead log puts every queue in doubt, whatever meta.dets shows") {
    System system;
    with_two_queues(system).files.files.erase(system.wal);
    system.files.files.erase(system.directory + "/meta.dets");
    Checked checked(system);
    CHECK(checked.blamed().at(0) == system.directory);
    CHECK(checked.loss("A").possible);
    CHECK(checked.loss("B").possible);
}

TEST_CASE("meta.dets shows that a write-ahead log has lost its end") {
    System system;
    auto& wal = with_two_queues(system).files.files[system.wal];
    wal.resize(wal.find("a5;"));
    Checked checked(system);
    CHECK(checked.blamed() == Bodies{system.wal});
    CHECK(checked.bodies("A") == numbered("a", 1, 4));
    CHECK(checked.loss("A").possible);
    CHECK(checked.is_sound());
}

TEST_CASE("a write-ahead log that is gone, or short for one queue, may have cost every queue") {
    System system;
    system.declare("A");
    system.declare("B");
    system.publish("B", {"b1;"});
    system.publish("A", numbered("a", 1, 3));
    system.write_tables();
    SECTION("gone") {
        system.roll_over();
        system.files.files.erase(system.wal);
    }
    SECTION("short") {
        system.publish("B", {"b2;"});
        auto& wal = system.files.files[system.wal];
        wal.resize(wal.find("a3;"));
    }
    Checked checked(system);
    CHECK(checked.loss("A").possible);
    CHECK(checked.loss("B").possible);
}

TEST_CASE("damage outside the entries of a Raft log costs nothing") {
    System system;
    with_two_queues(system);
    auto file = system.wal;
    std::size_t offset = 0;
    SECTION("the header of the write-ahead log") {}
    SECTION("the UID of a writer") {
        offset = 16;
    }
    SECTION("the size of a record") {
        offset = 30;
    }
    SECTION("a table") {
        file = system.directory + "/meta.dets", offset = 6;
    }
    SECTION("a segment") {
        system.roll_over();
        file = system.path("A", "00000001.segment");
        offset = GENERATE(0U, 6U, 8U + 32 * 4 + 6, 8U + 32 * 4 + 22, 8U + 32 * 4 + 26);
    }
    system.files.files[file].replace(offset, 2, "XX");
    Checked checked(system);
    CHECK(checked.blamed() == Bodies{file});
    CHECK(checked.bodies("A") == numbered("a", 1, 9));
    CHECK_FALSE(checked.is_flagged("A"));
    CHECK(checked.is_sound());
}

TEST_CASE("a quorum queue survives the loss of its config") {
    System system;
    with_two_queues(system).files.files[system.path("A", "config")] = GENERATE("", "#{id => ");
    SECTION("names.dets has its name") {
        Checked checked(system);
        CHECK(checked.blamed() == Bodies{system.path("A", "config")});
        CHECK(checked.bodies("A") == numbered("a", 1, 9));
        CHECK_FALSE(checked.loss("A").possible);
    }
    SECTION("the metadata has its name") {
        system.files.files.erase(system.directory + "/names.dets");
        RepairedDirectory data(system.files);
        NodeCheck check{data, node, {{"/", "a"}, {"/", "other"}}};
        check_raft_systems(check);
        CHECK(check.findings.queues.at(0).name == QueueName{"/", "a"});
    }
}

TEST_CASE("a length limit drops nothing from a rebuilt quorum queue") {
    System system;
    system.declare("A");
    system.apply("A", {atom("update_config"), erlang::map({{"max_length", std::int64_t{2}}})});
    system.publish("A", numbered("a", 1, 6));
    system.spoil(system.wal, "a2;");
    Checked checked(system);
    CHECK(checked.bodies("A") == Bodies{"a1;", "a3;", "a4;", "a5;", "a6;"});
    CHECK(checked.loss("A").duplicates);
}

TEST_CASE("a quorum queue that the reader declines is rebuilt with all its messages") {
    System system;
    system.declare("A", 99);
    system.publish("A", numbered("a", 1, 3));
    system.get("A");
    Checked checked(system);
    CHECK(checked.blamed().empty());
    CHECK_THROWS_AS(checked.bodies("A"), UnsupportedQueue);
    const auto loss = rebuild_quorum_queue(checked.data, node, {"/", "A"});
    CHECK(loss.duplicates);
    CHECK_FALSE(loss.possible);
    CHECK(checked.bodies("A") == numbered("a", 1, 3));
}

TEST_CASE("Khepri keeps what is readable of its log") {
    System system("coordination");
    system.start("K", "rabbitmq_metadata", khepri_config(System::uid("K"), node), 1);
    for (const auto& key : numbered("k", 1, 3)) {
        system.apply("K", {atom("put"), erlang::binary(key)});
    }
    system.write_tables();
    const auto last_index = [](Checked& checked) {
        return RaRemains(checked.data, "coordination", node)
            .servers.at(System::uid("K"))
            .last_index();
    };
    SECTION("without its config") {
        system.files.files[system.path("K", "config")].clear();
        Checked checked(system);
        CHECK(last_index(checked) == 4);
        CHECK_FALSE(checked.findings.metadata_loss);
        CHECK(checked.is_sound());
    }
    SECTION("with a damaged record") {
        system.spoil(system.wal, "k2;");
        Checked checked(system);
        CHECK(last_index(checked) == 3);
        CHECK(checked.findings.metadata_loss);
        CHECK(checked.is_sound());
    }
    SECTION("with an empty log") {
        system.files.files[system.wal].clear();
        const Checked checked(system);
        CHECK(checked.blamed() == Bodies{system.wal});
        CHECK(checked.findings.metadata_loss);
        CHECK_FALSE(checked.data.has_directory("coordination"));
    }
}

TEST_CASE("after random damage a quorum queue has only its own messages, and any loss is flagged") {
    System system;
    with_two_queues(system).roll_over();
    system.get("A");
    for (int n = 10; n <= 14; ++n) {
        system.publish("A", numbered("a", n, n));
        system.publish("B", numbered("b", n, n));
    }
    system.write_tables();
    const auto intact = system.files.files;
    const Bodies targets{system.wal, system.path("A", "00000001.segment"),
                         system.path("A", "config")};
    std::mt19937 random(40);
    for (int round = 0; round < 400; ++round) {
        system.files.files = intact;
        const auto& target = targets[random() % targets.size()];
        auto& content = system.files.files[target];
        const auto offset = random() % content.size();
        const auto kind = random() % 4;
        const auto end = std::min<std::size_t>(content.size(), offset + (kind == 1 ? 200 : 4));
        for (auto at = offset; at < end; ++at) {
            content[at] = static_cast<char>(kind == 1 ? 0 : random());
        }
        content.resize(kind == 0 ? offset : content.size());
        INFO(target << " at " << offset << ", kind " << kind);
        Checked checked(system);
        REQUIRE(checked.is_sound());
        for (const auto& [name, prefix, first] :
             {std::tuple("A", "a", 2), std::tuple("B", "b", 1)}) {
            const auto loss = checked.loss(name);
            const auto found = checked.bodies(name);
            const auto possible = numbered(prefix, loss.duplicates ? 1 : first, 14);
            auto next = possible.begin();
            for (const auto& body : found) {
                next = std::find(next, possible.end(), body);
                REQUIRE(next++ != possible.end());
            }
            const auto owed =
                found.size() - (first == 2 && std::ranges::count(found, "a1;") > 0 ? 1 : 0);
            const auto lost = numbered(prefix, first, 14).size() - owed;
            REQUIRE(loss.known <= lost);
            REQUIRE((loss.possible || loss.known == lost));
        }
        REQUIRE((target == system.wal || !checked.is_flagged("B")));
    }
}

}  // namespace raft_check_cases
