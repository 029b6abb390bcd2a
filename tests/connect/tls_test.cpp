// Inter-node TLS: rabbitmqctl and the program accept and refuse the same client options. One broker
// serves all rows, and the server name selects its certificate.
#include "tests/connect/outcomes.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"

#include <catch2/catch.hpp>

#include <regex>

namespace tls_cases {

using namespace connect_tests;

namespace {

// NAME.pem and NAME.key for each line of `issue`.
constexpr const char* make_certificates = R"sh(
issue() {  # NAME ISSUER COMMON_NAME EXTENSION [KEY]
    openssl req -x509 -nodes -days 2 -newkey "${5:-ec:curve}" -keyout "$1.key" -out "$1.pem" \
        -subj "/CN=$3" -config /dev/null -addext "$4" ${2:+-CA "$2.pem" -CAkey "$2.key"}
}
openssl ecparam -name prime256v1 -out curve
authority=basicConstraints=critical,CA:TRUE leaf=basicConstraints=CA:FALSE
issue ca '' ca $authority
issue other '' other $authority
issue middle ca middle $authority
issue localhost ca node subjectAltName=DNS:localhost
issue shared ca shared.test subjectAltName=DNS:rabbitmq.test
issue wildcard ca node 'subjectAltName=DNS:*.wild.test'
issue common ca '*.common.test' $leaf
issue address ca node subjectAltName=IP:127.0.0.9
issue deep middle node subjectAltName=DNS:deep.test
issue revoked ca node subjectAltName=DNS:revoked.test
issue client ca client $leaf rsa:2048
issue employee middle employee $leaf
issue stranger other stranger $leaf
cat middle.pem >> deep.pem
cat ca.pem middle.pem > both.pem
cat client.pem client.key > combined.pem
openssl pkey -in client.key -aes256 -passout 'pass:two words' -out locked.key

mkdir lists no_lists
: > index
printf '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n' > ca.conf
as_ca() { openssl ca -config ca.conf -cert ca.pem -keyfile ca.key "$@"; }
as_ca -revoke revoked.pem
as_ca -gencrl -crldays 2 -out "lists/$(openssl x509 -in ca.pem -noout -hash).r0"
)sh";

// $NAME stands for the options of a certificate, and @ for the directory of the files.
constexpr const char* server_options = R"([{server, [
    $shared, {cacertfile, "@/ca.pem"}, {verify, verify_peer}, {fail_if_no_peer_cert, true},
    {versions, ['tlsv1.3', 'tlsv1.2']},
    {sni_hosts, [{"localhost", [$localhost]}, {"a.wild.test", [$wildcard]},
                 {"a.common.test", [$common]}, {"127.0.0.9", [$address]}, {"deep.test", [$deep]},
                 {"revoked.test", [$revoked]}]}]}].)";

const std::string peer = R"({cacertfile, "@/ca.pem"}, {verify, verify_peer}, )";
const std::string guide = peer + "$client, {secure_renegotiate, true}";
const std::string none = "{verify, verify_none}, ";
const std::string tls_1_3 = ", {versions, ['tlsv1.3']}";
const std::string wildcards =
    ", {customize_hostname_check, "
    "[{match_fun, public_key:pkix_verify_hostname_match_fun(https)}]}";

std::string named(const std::string& name) {
    return guide + ", {server_name_indication, \"" + name + "\"}";
}

std::string lists(const std::string& check, const std::string& directory) {
    return ", {crl_check, " + check + "}, {crl_cache, {ssl_crl_hash_dir, {internal, [{dir, \"@/" +
           directory + "\"}]}}}";
}

struct Row {
    const char* name;
    std::string options;  // the client's in a file, or the flags if they begin with a dash
    const char* refusal = "";
};

const std::vector<Row> rows{
    {"RabbitMQ's guide", guide},
    {"TLS 1.3", peer + "$client" + tls_1_3},
    {"flags",
     "-ssl_dist_opt client_cacertfile @/ca.pem client_verify verify_peer "
     "client_certfile @/combined.pem"},
    {"flags with another CA",
     "-ssl_dist_opt client_cacertfile @/other.pem client_verify verify_peer "
     "client_certfile @/combined.pem",
     "its certificate was rejected"},

    {"the default, with the right CA", R"($client, {cacertfile, "@/ca.pem"})"},
    {"the default, with another CA", R"($client, {cacertfile, "@/other.pem"})",
     "its certificate was rejected"},
    {"verify_none with another CA", none + R"($client, {cacertfile, "@/other.pem"})"},
    {"verify_peer without a CA", "$client, {verify, verify_peer}",
     "verify_peer needs a cacertfile"},
    {"the system's CAs", "$client, {verify, verify_peer}, {cacerts, public_key:cacerts_get()}",
     "its certificate was rejected"},
    {"a missing CA file", guide + R"(, {cacertfile, "@/absent.pem"})",
     "absent.pem for TLS: No such file"},

    {"a shared certificate", named("rabbitmq.test")},
    {"no server name", guide + ", {server_name_indication, disable}"},
    {"no server name, and another CA",
     guide + R"(, {server_name_indication, disable}, {cacertfile, "@/other.pem"})",
     "its certificate was rejected"},
    {"a common name beside other names", named("shared.test"), "not issued for shared.test"},
    {"a wildcard", named("a.wild.test"), "not issued for a.wild.test"},
    {"a wildcard with the rules of HTTPS", named("a.wild.test") + wildcards},
    {"an address", named("127.0.0.9")},
    {"an intermediate CA", named("deep.test") + ", {depth, 1}"},
    {"too many intermediate CAs", named("deep.test") + ", {depth, 0}", "chain too long"},
    {"trust in an intermediate CA", named("deep.test") + R"(, {cacertfile, "@/middle.pem"},
        {partial_chain, fun([First, _ | _]) -> {trusted_ca, First}; (_) -> unknown_ca end})"},

    {"a revocation list", guide + lists("peer", "lists")},
    {"a revoked certificate", named("revoked.test") + lists("true", "lists"), "revoked"},
    {"no revocation list", guide + lists("peer", "no_lists"), "unable to get certificate CRL"},
    {"no revocation list, at best effort", guide + lists("best_effort", "no_lists")},

    {"binaries", none + R"({certfile, <<"@/client.pem">>}, {keyfile, <<"@/client.key"/utf8>>})"},
    {"certs_keys", none + R"({certs_keys, [#{certfile => "@/client.pem",
        keyfile => "@/locked.key", password => "two words"}]})"},
    {"a wrong password", guide + R"(, {keyfile, "@/locked.key"}, {password, "guessed"})",
     "the password is wrong"},
    {"a chain from the CA file", none + R"($employee, {cacertfile, "@/both.pem"})"},
    {"no client certificate", "{verify, verify_none}", "it requires a client certificate"},
    {"no client certificate in TLS 1.3", "{verify, verify_none}" + tls_1_3,
     "it requires a client certificate"},
    {"an unknown client", none + "$stranger, {versions, ['tlsv1.2']}",
     "it rejected the client certificate"},
    {"an unknown client in TLS 1.3", none + "$stranger" + tls_1_3,
     "it rejected the client certificate"},
    {"no TLS", "-proto_dist inet_tcp", "it requires TLS"},
};

// Only earlier releases of Erlang accept these. The program cannot know the node's release before
// it connects.
const std::vector<Row> rows_of_earlier_releases{
    {"neither verify nor a CA, up to Erlang 25", "$client"},
    {"only a common name, which Erlang 29 does not read", named("a.common.test")},
};

class TlsFiles {
public:
    TlsFiles() {
        const auto made =
            harness::run("sh", {"-ec", make_certificates}, {.directory = files_.path()});
        INFO(made.error_output);
        REQUIRE(made.exit_code == 0);
    }

    std::string flags_of_file(const std::string& name, const std::string& text) const {
        harness::write_file(files_ / name, expanded(text));
        return "-proto_dist inet_tls -ssl_dist_optfile " + (files_ / name).string();
    }

    std::string client_flags(const std::string& options) const {
        // The node would accept this certificate, but it is not the client's.
        const std::string server = "{server, [$localhost]}";
        if (options.starts_with("-ssl")) {
            return expanded("-proto_dist inet_tls " + options);
        }
        return options.starts_with('-')
                   ? options
                   : flags_of_file("client.conf", "[" + server + ", {client, [" + options + "]}].");
    }

private:
    std::string expanded(const std::string& text) const {
        const auto with_files = std::regex_replace(
            text, std::regex(R"(\$(\w+))"), R"({certfile, "@/$1.pem"}, {keyfile, "@/$1.key"})");
        return std::regex_replace(with_files, std::regex("@"), files_.path().string());
    }

    harness::TempDir files_;
};

}  // namespace

TEST_CASE("rabbitmqctl and the program accept and refuse the same TLS options") {
    const TlsFiles files;
    harness::BrokerOptions options;
    options.erlang_arguments = files.flags_of_file("server.conf", server_options);
    options.await = false;
    const harness::Broker broker(options);
    const auto variables_for = [&](const std::string& client_options) {
        return "RABBITMQ_CTL_ERL_ARGS=\"$RABBITMQ_CTL_ERL_ARGS " +
               files.client_flags(client_options) + '"';
    };
    harness::wait_for("the AMQP listener", std::chrono::minutes(2),
                      [&] { return harness::accepts_connections(broker.amqp_port()); });
    const auto started =
        broker.shell(variables_for(guide) +
                         " rabbitmqctl eval 'rabbit:await_startup(), "
                         "list_to_integer(erlang:system_info(otp_release)) >= 26.'",
                     std::chrono::minutes(2));
    INFO(started.error_output);
    REQUIRE(started.exit_code == 0);
    if (!started.output.starts_with("true")) {
        harness::skip("the table has the defaults and options of Erlang 26 and later");
    }

    for (const auto& row : rows) {
        INFO(row.name);
        const auto variables = variables_for(row.options);
        check_rabbitmqctl(broker, variables, *row.refusal == '\0');
        check_program(broker, variables, row.refusal);
    }
    for (const auto& row : rows_of_earlier_releases) {
        INFO(row.name);
        check_program(broker, variables_for(row.options), row.refusal);
    }
}

}  // namespace tls_cases
