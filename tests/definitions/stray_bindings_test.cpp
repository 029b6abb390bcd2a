// Bindings whose exchange is gone, found while a snapshot streams by and in a finished one.
#include "sidecar/definitions/stray_bindings.hpp"

#include "tests/definitions/snapshot_builder.hpp"

#include <catch2/catch.hpp>

namespace stray_bindings_cases {

using namespace hot_backup;
using namespace snapshot_builder;

namespace {

Term a_exchange(std::string_view vhost, std::string_view name) {
    return in_table("rabbit_durable_exchange", exchange(vhost, name));
}

Term a_route(std::string_view vhost, std::string_view source, std::string_view destination) {
    return in_table("rabbit_durable_route", route(binding(vhost, source, destination, "key")));
}

using Names = std::vector<std::string>;

Names names_of(const std::vector<StrayBinding>& strays) {
    Names names;
    for (const auto& stray : strays) {
        names.push_back(stray.vhost + " " + stray.exchange + " " + stray.destination);
    }
    return names;
}

// The same in both ways.
Names strays_in(const std::vector<std::vector<Term>>& chunks) {
    StrayBindings strays;
    SnapshotIndex index;
    std::string bytes;
    for (const auto& items : chunks) {
        index.add(payload(items), [&](const Item& item) { strays.replay(item); });
        bytes += chunk(items);
    }
    MemorySource source(bytes);
    Snapshot snapshot(source, SnapshotIndex::scan(source));
    const auto names = names_of(find_stray_bindings(snapshot, "3.10.8"));
    CHECK(names == names_of(strays.found()));
    CHECK(find_stray_bindings(snapshot, "3.13.0").empty());
    return names;
}

}  // namespace

TEST_CASE("a binding is a stray when its exchange is not in its virtual host") {
    CHECK(strays_in({{a_exchange("/", "a"), a_exchange("other", "b")},
                     {a_route("/", "a", "q"), a_route("/", "b", "q"), a_route("other", "b", "q"),
                      a_route("/", "", "q"), a_route("/", "b", "p")}}) ==
          Names{"/  q", "/ b p", "/ b q"});
    CHECK(strays_in({}).empty());
}

TEST_CASE("what was deleted or declared while the tables were read counts") {
    const auto exchange_key = [](std::string_view name) { return resource("/", "exchange", name); };
    CHECK(strays_in({{a_exchange("/", "deleted"), a_exchange("/", "again")},
                     {deletion("rabbit_durable_exchange", exchange_key("deleted")),
                      deletion("rabbit_durable_exchange", exchange_key("again")),
                      a_exchange("/", "again"), a_exchange("/", "new")},
                     {a_route("/", "deleted", "q"), a_route("/", "again", "q"),
                      a_route("/", "new", "q"), a_route("/", "unbound", "q")},
                     {deletion("rabbit_durable_route", binding("/", "unbound", "q", "key"))}}) ==
          Names{"/ deleted q"});
}

TEST_CASE("many strays take few lines") {
    std::vector<StrayBinding> strays(12, {"/", "fx", "queue", "orders", "key", Term()});
    const auto warnings = warnings_of(strays, "3.10.8");
    REQUIRE(warnings.size() == 11);
    CHECK_THAT(warnings.front(),
               Catch::StartsWith("binding of queue \"orders\" to exchange \"fx\" (routing key "
                                 "\"key\") in virtual host \"/\": the exchange no longer exists."));
    CHECK(warnings.back() == "and 2 more such bindings");
}

}  // namespace stray_bindings_cases
