// Bindings whose exchange is gone are found in whatever file Mnesia has what happened to them, and
// deleted at the end of its log.
#include "sidecar/restore/stray_binding_repair.hpp"
#include "sidecar/rabbitmq/mnesia_log.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <string>
#include <vector>

namespace stray_binding_repair_cases {

using namespace hot_backup;
using erlang::atom;
using erlang::binary;
using erlang::list;
using erlang::Term;
using erlang::tuple;

namespace {

const std::string exchanges = "rabbit_durable_exchange";
const std::string routes = "rabbit_durable_route";

Term name(const std::string& kind, const std::string& name) {
    return tuple({atom("resource"), binary("/"), atom(kind), binary(name)});
}

Term exchange(const std::string& of) {
    return tuple({atom("exchange"), name("exchange", of), atom("fanout"), atom("true"),
                  atom("false"), atom("false"), list({}), atom("undefined"), atom("undefined"),
                  atom("undefined"), list({}), list({})});
}

Term binding(const std::string& to) {
    return tuple(
        {atom("binding"), name("exchange", to), binary("key"), name("queue", "orders"), list({})});
}

Term route(const std::string& to) {
    return tuple({atom("route"), binding(to), atom("undefined")});
}

Term write(const std::string& table, const Term& key, const Term& record) {
    return tuple({tuple({atom(table), key}), record, atom("write")});
}

Term remove(const std::string& table, const Term& key) {
    const Term place = tuple({atom(table), key});
    return tuple({place, place, atom("delete")});
}

Term commit(const Term& operation, const Term& decision = atom("presume_commit")) {
    return tuple({atom("commit"), atom("rabbit@here"), decision, list({}), list({operation}),
                  list({}), list({}), list({})});
}

class Mnesia {
public:
    Mnesia() { log("LATEST.LOG", {}); }

    void log(const std::string& file, const std::vector<Term>& terms) const {
        if (!std::filesystem::exists(files_ / file)) {
            harness::write_file(files_ / file, std::string("\1\2\3\4\6\7\x08\x09", 8));
            append_to_mnesia_log(files_ / file, {tuple({atom("log_header"), atom("a_log")})});
        }
        append_to_mnesia_log(files_ / file, terms);
    }

    // The exchanges whose bindings are gone after the repair.
    std::vector<std::string> repaired() const {
        std::vector<std::string> names;
        for (const auto& stray : remove_stray_bindings(files_.path(), "rabbit@here")) {
            names.push_back(stray.exchange);
        }
        // As a node carries it out.
        CHECK(remove_stray_bindings(files_.path(), "rabbit@here").empty());
        return names;
    }

    harness::TempDir files_;
};

using Names = std::vector<std::string>;

}  // namespace

TEST_CASE("a binding goes when its exchange is in no file") {
    const Mnesia mnesia;
    mnesia.log(exchanges + ".DCD", {exchange("kept"), exchange("deleted"), exchange("dropped")});
    mnesia.log(exchanges + ".DCL", {remove(exchanges, name("exchange", "deleted")),
                                    write(exchanges, name("exchange", "new"), exchange("new"))});
    mnesia.log(routes + ".DCD", {route("kept"), route("deleted"), route("never"), route("latest")});
    mnesia.log(routes + ".DCL",
               {write(routes, binding("new"), route("new")),
                write(routes, binding("gone"), route("gone")), remove(routes, binding("gone"))});
    mnesia.log("PREVIOUS.LOG", {commit(remove(exchanges, name("exchange", "dropped")))});
    mnesia.log("LATEST.LOG",
               {commit(write(exchanges, name("exchange", "latest"), exchange("latest"))),
                commit(write(routes, binding("dropped"), route("dropped")))});
    CHECK(mnesia.repaired() == Names{"deleted", "dropped", "never"});
}

TEST_CASE("an exchange that may not have been deleted counts as there") {
    const Mnesia mnesia;
    mnesia.log(exchanges + ".DCD", {exchange("fx")});
    mnesia.log(routes + ".DCD", {route("fx")});
    mnesia.log("LATEST.LOG", {commit(remove(exchanges, name("exchange", "fx")),
                                     tuple({atom("decision"), atom("unclear")}))});
    CHECK(mnesia.repaired().empty());
}

TEST_CASE("what is added to the log is behind its last whole entry") {
    const Mnesia mnesia;
    mnesia.log(routes + ".DCD", {route("never")});
    const auto log = mnesia.files_ / "LATEST.LOG";
    const std::string whole = harness::read_file(log);
    mnesia.log("LATEST.LOG", {commit(write(routes, binding("cut"), route("cut")))});
    const std::string cut = harness::read_file(log);
    harness::write_file(log, cut.substr(0, cut.size() - 1));
    CHECK(mnesia.repaired() == Names{"never"});
    CHECK(harness::read_file(log).starts_with(whole + std::string(2, '\0')));
    CHECK(harness::read_file(log).find("cut") == std::string::npos);
}

TEST_CASE("a log that was only just begun is left to Mnesia") {
    const Mnesia mnesia;
    mnesia.log("PREVIOUS.LOG", {commit(write(routes, binding("never"), route("never")))});
    harness::write_file(mnesia.files_ / "LATEST.LOG", "");
    CHECK(mnesia.repaired() == Names{"never"});
    CHECK(harness::read_file(mnesia.files_ / "LATEST.LOG").empty());
}

TEST_CASE("a large binding is deleted, too") {
    const Mnesia mnesia;
    const std::string large(100'000, 'l');
    mnesia.log(routes + ".DCD", {route(large)});
    CHECK(mnesia.repaired() == Names{large});
}

TEST_CASE("a directory without Mnesia's log is left alone") {
    const harness::TempDir directory;
    CHECK(remove_stray_bindings(directory.path(), "rabbit@here").empty());
    CHECK(std::filesystem::is_empty(directory.path()));
}

}  // namespace stray_binding_repair_cases
