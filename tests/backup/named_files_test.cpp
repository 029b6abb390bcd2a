// What a configuration names beside itself.
#include "sidecar/backup/named_files.hpp"

#include <catch2/catch.hpp>

namespace named_files_cases {

using namespace hot_backup;

TEST_CASE("rabbitmq.conf names definitions, certificates and keys") {
    const std::string text = R"(
# ssl_options.cacertfile = /etc/ssl/old.pem
load_definitions = /etc/rabbitmq/definitions.json
definitions.local.path = /etc/rabbitmq/definitions.d
ssl_options.keyfile=/etc/ssl/key.pem  # the new one
management.ssl.certfile = '/etc/ssl/../tls/web.pem'
auth_oauth2.signing_keys.id1 = /etc/rabbitmq/id1.pem
log.file = /var/log/rabbitmq/all.log
hot_backup.hook.before = /usr/local/bin/before
disk_free_limit.absolute = 2GB
)";
    CHECK(named_files("rabbitmq.conf", text) ==
          std::vector<NamedFile>{{"/etc/rabbitmq/definitions.json", "load_definitions", true},
                                 {"/etc/rabbitmq/definitions.d", "definitions.local.path", true},
                                 {"/etc/ssl/key.pem", "ssl_options.keyfile", false},
                                 {"/etc/tls/web.pem", "management.ssl.certfile", false},
                                 {"/etc/rabbitmq/id1.pem", "auth_oauth2.signing_keys.id1", false}});
    CHECK(
        named_files("conf.d/10-tls.conf", "listeners.ssl.1 = 5671\nssl_options.dhfile = /dh.pem") ==
        std::vector<NamedFile>{{"/dh.pem", "ssl_options.dhfile", false}});
}

TEST_CASE("advanced.config and the environment name files, too") {
    const std::string terms = R"([
  %% {keyfile, "/etc/ssl/old.pem"},
  {rabbit, [{ssl_options, [{cacertfile, "/etc/ssl/ca.pem"}, {keyfile,<<"/etc/ssl/key.pem">>}]},
            {config_entry_decoder, [{passphrase, {file, "/etc/rabbitmq/passphrase"}}]}]},
  {rabbitmq_management, [{load_definitions, "/etc/rabbitmq/all.json"}]}].)";
    CHECK(named_files("advanced.config", terms) ==
          std::vector<NamedFile>{{"/etc/ssl/ca.pem", "cacertfile", false},
                                 {"/etc/ssl/key.pem", "keyfile", false},
                                 {"/etc/rabbitmq/passphrase", "file", false},
                                 {"/etc/rabbitmq/all.json", "load_definitions", true}});
    CHECK(named_files("rabbitmq-env.conf",
                      "SERVER_ADDITIONAL_ERL_ARGS=\"-proto_dist inet_tls -ssl_dist_optfile "
                      "/etc/rabbitmq/tls.config\"") ==
          std::vector<NamedFile>{{"/etc/rabbitmq/tls.config", "ssl_dist_optfile", false}});
    CHECK(named_files("enabled_plugins", "[rabbitmq_management].").empty());
}

TEST_CASE("Erlang flags in rabbitmq-env.conf name files") {
    const std::string script = R"(export ERL_INETRC=/etc/inetrc
# ERL_INETRC=/old
SERVER_ADDITIONAL_ERL_ARGS="-config /etc/more -args_file /etc/$NAME -kernel inetrc '/etc/rc'
  -ssl_dist_opt server_certfile /tls/cert.pem server_password /secret")";
    CHECK(named_files("rabbitmq-env.conf", script) ==
          std::vector<NamedFile>{{"/etc/inetrc", "ERL_INETRC"},
                                 {"/etc/more.config", "config"},
                                 {"/etc/rc", "inetrc"},
                                 {"/tls/cert.pem", "server_certfile"}});
}

TEST_CASE("a value in rabbitmq.conf may come from a file") {
    CHECK(value_files("# a = $(<old)\ndefault_pass = $(< password )\n", "/etc") ==
          std::vector<NamedFile>{{"/etc/password", "default_pass"}});
}

}  // namespace named_files_cases
