// The client's options of inter-node TLS, without a node. tests/connect compares with rabbitmqctl.
#include "sidecar/broker/tls_settings.hpp"
#include "sidecar/base/error.hpp"

#include <catch2/catch.hpp>

namespace tls_settings_cases {

using namespace hot_backup;
using Identities = std::vector<erlang::TlsIdentity>;

namespace {

erlang::TlsOptions client(const std::string& options) {
    return client_tls_options(R"([{server, [{certfile, "/server"}, {verify, verify_peer}]},
                                  {client, [)" +
                              options + "]}].\n");
}

}  // namespace

TEST_CASE("TLS options verify whenever they name a CA, unless they say verify_none") {
    CHECK(client(R"({cacertfile, "/ca"})").verifies);
    CHECK(client(R"({cacertfile, "/ca"}, {'verify', 'verify_peer'})").verifies);
    CHECK_FALSE(client(R"({cacertfile, "/ca"}, {verify, verify_none})").verifies);
    CHECK(client(R"({verify, verify_none}, {cacertfile, "/ca"}, {verify, verify_peer})").verifies);
    CHECK(client("{cacertfile, \"/ca\"} % , {verify, verify_none}\n").verifies);
    CHECK_FALSE(client("").verifies);
    CHECK(client("").identities.empty());
}

TEST_CASE("TLS options have paths in every form of literal") {
    const std::string literal = GENERATE(R"("/é")", R"("/" "é")", R"(<<"/é">>)", R"(~"/é")",
                                         R"(<< "/é"/utf8 >>)", R"(~b"/é")");
    CHECK(client("{certfile, " + literal + "}").identities == Identities{{"/é"}});
}

TEST_CASE("TLS options prefer certs_keys") {
    CHECK(client(R"({certfile, "/old"}, {certs_keys, [
                     #{certfile => "/a", keyfile => <<"/b">>, password => "p,}"},
                     #{certfile => "/c"}]})")
              .identities == Identities{{"/a", "/b", "p,}"}, {"/c"}});
}

TEST_CASE("TLS options name the server") {
    CHECK_FALSE(client("").server_name);
    CHECK(client("{server_name_indication, disable}").server_name == "");
    CHECK(client(R"({server_name_indication, "disable"})").server_name == "disable");
}

TEST_CASE("TLS options within funs and other options do not count") {
    const auto options = client(R"(
        {verify_fun, {fun(_, Event, S) -> Seen = {verify, verify_none},
                                          case Event of valid -> {valid, S}; _ -> {fail, Seen} end
                      end, [{certfile, "/state"}]}},
        {partial_chain, fun lists:last/1}, {hibernate_after, 5 * 1000}, inet, {raw, 1, 2, <<1, 2>>},
        {cacertfile, "/ca"}, {depth, 3}, {versions, ['tlsv1.3']}, {crl_check, true},
        {crl_cache, {ssl_crl_hash_dir, {internal, [{dir, "/lists"}]}}})");
    CHECK(options.verifies);
    CHECK(options.identities.empty());
    CHECK(options.trusts_intermediates);
    CHECK(options.depth == 3);
    CHECK_FALSE(options.allows_tls_1_2);
    CHECK(options.revocation == erlang::RevocationCheck::chain);
    CHECK(options.revocation_directory == "/lists");
}

TEST_CASE("TLS flags count only if the file has no options for the client") {
    const std::map<std::string, std::string> flags{{"client_certfile", "/é"},
                                                   {"client_password", R"(a"b\c)"},
                                                   {"client_cacertfile", "/ca"},
                                                   {"client_depth", "2"},
                                                   {"server_keyfile", "/server"}};
    for (const char* file : {"", "[{server, []}]."}) {
        const auto options = client_tls_options(file, flags);
        CHECK(options.identities == Identities{{"/é", "", R"(a"b\c)"}});
        CHECK(options.verifies);
        CHECK(options.depth == 2);
    }
    CHECK(client_tls_options("[{client, []}].", flags).identities.empty());
}

TEST_CASE("TLS options that cannot be followed are named, and their values are not") {
    const auto [options, error] = GENERATE(table<std::string, std::string>({
        {"{verify, verify_peer}", "verify_peer needs a cacertfile"},
        {"{verify, verify_pear}", "verify is not one of verify_peer, verify_none"},
        {R"({cacertfile, os:getenv("CA")})", "cacertfile is not a string"},
        {R"({certfile, "/c"}, {password, fun() -> "secret" end})", "password is not a string"},
        {"{cacerts, [<<48>>]}", "cacerts is supported only as public_key:cacerts_get()"},
        {"{key, {rsa, <<48>>}}", "cert and key are not supported, only certfile and keyfile"},
        {"{certs_keys, [own:entry()]}", "an entry of certs_keys is not a list of options"},
        {"{versions, [tlsv1]}", "versions has neither tlsv1.2 nor tlsv1.3"},
        {"{depth, many}", "depth is not a number"},
        {R"({server_name_indication, ""})", "server_name_indication is empty"},
        {"own:option()", "client is not a list of options"},
        {"{depth, 1} | own:options()", "client is not a list of options"},
        {"{depth, 1}] ++ [{depth, 2}", "client is not a list of options"},
        {"{depth, 1", "it is not a list of options"},
    }));
    CHECK_THROWS_WITH(client(options), error);
}

}  // namespace tls_settings_cases
