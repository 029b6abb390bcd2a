// Which values are secret, and how they are masked or omitted. "S3CRET" marks each secret.
#include "sidecar/backup/configuration_secrets.hpp"

#include "sidecar/base/secrets.hpp"
#include "tests/harness/process.hpp"

#include <catch2/catch.hpp>

namespace {

using namespace hot_backup;
using Names = std::vector<std::string>;

constexpr const char* script_name = "rabbitmq-env.conf";

// What a shell prints for `expression` after it has run the script.
std::string value_after(const std::string& script, const std::string& expression) {
    const auto result = harness::run("sh", {"-c", script + "\nprintf %s \"" + expression + '"'},
                                     {.environment = {{"RABBITMQ_ERLANG_COOKIE", std::nullopt},
                                                      {"AWS_SECRET_ACCESS_KEY", std::nullopt}}});
    CHECK(result.error_output.empty());
    CHECK(result.exit_code == 0);
    return result.output;
}

}  // namespace

TEST_CASE("a name says whether its value is secret") {
    for (const auto* name :
         {"default_pass", "ssl_options.password", "auth_ldap.dn_lookup_bind.password", "PGPASSWORD",
          "management.oauth_client_secret", "cluster_formation.consul.acl_token", "password_hash",
          "cluster_formation.aws.secret_key", "hot_backup.notify.url", "notify_url", "clientSecret",
          "AZURE_STORAGE_CONNECTION_STRING", "AWS_ACCESS_KEY_ID", "other_bind", "signing_keys"}) {
        CAPTURE(name);
        CHECK(is_secret_name(name));
    }
    for (const auto* name :
         {"ssl_options.keyfile", "password_hashing_module", "hot_backup.encryption.key_file",
          "dead-letter-routing-key", "src-exchange-key", "auth_oauth2.token_endpoint", "bypass",
          "default_user", "hot_backup.s3.credentials_file", "hot_backup.secrets"}) {
        CAPTURE(name);
        CHECK_FALSE(is_secret_name(name));
    }
}

TEST_CASE("secrets are masked in each syntax of configuration, and the rest stays") {
    struct Case {
        const char* file;
        const char* text;
        const char* shown;
    };
    const auto [file, text, shown] = GENERATE(values<Case>({
        {"rabbitmq.conf", "default_user = a\ndefault_pass = S3CRET # S3CRET\nheartbeat = 5",
         "default_user = a\ndefault_pass = (hidden)\nheartbeat = 5"},
        {"conf.d/1.conf", "# ssl_options.password=$S3CRET\n", "# ssl_options.password=(hidden)\n"},
        {"extra", "a.secret = '''\nS3CRET\nS3CRET\n'''\nb = 1", "a.secret = (hidden)\nb = 1"},
        {"rabbitmq.conf", "default_pass = $(PASS)\na.password = $(<f)\n",
         "default_pass = $(PASS)\na.password = $(<f)\n"},
        {"rabbitmq.conf", "definitions.https.url = https://u:S3CRET@h/d",
         "definitions.https.url = https://u:(hidden)@h/d"},
        {"advanced.config", R"([{rabbit,[{default_pass, <<"S3CRET}\"">>},{heartbeat,5}]}].)",
         R"([{rabbit,[{default_pass, (hidden)},{heartbeat,5}]}].)"},
        {"advanced.config", "{other_bind,\n {\"cn=a\", % it's\n \"S3CRET\"}},{port,1}",
         "{other_bind,\n (hidden)},{port,1}"},
        {"advanced.config", R"(#{<<"client_secret">> => <<"S3CRET", 1>>, id => 1})",
         R"(#{<<"client_secret">> => (hidden), id => 1})"},
        {"advanced.config", R"({uris,["amqp://a:S3CRET@h","amqps://i?password=S3CRET&x=1"]})",
         R"({uris,["amqp://a:(hidden)@h","amqps://i?password=(hidden)&x=1"]})"},
        {"enabled_plugins", "[a_secret,b].", "[a_secret,b]."},
        {script_name, "export A=1 DB_PASSWORD='S3CRET S3CRET' B=2",
         "export A=1 DB_PASSWORD=(hidden) B=2"},
        {script_name, R"(ARGS="+A 1 -rabbit default_pass '<<\"S3CRET S3CRET\">>' +B")",
         R"(ARGS="+A 1 -rabbit default_pass (hidden) +B")"},
        {script_name, "https_proxy=u:S3CRET@h:1\nHTTP_PROXY=http://u:S3CRET@h",
         "https_proxy=(hidden)\nHTTP_PROXY=http://u:(hidden)@h"},
        {script_name, "# the password is in the vault\nPASSWORD=$(cat /f)",
         "# the password is in the vault\nPASSWORD=$(cat /f)"},
    }));
    CHECK(mask_configuration(file, text) == shown);
}

TEST_CASE("a script without its cookie and storage credentials runs, and sets no placeholder") {
    const std::string line = GENERATE(
        "RABBITMQ_ERLANG_COOKIE=S3CRET", "export RABBITMQ_ERLANG_COOKIE='S3CRET \"S3CRET'",
        "export B=1 AWS_SECRET_ACCESS_KEY=\"S3CRET\nS3CRET\" C=2",
        "if true; then RABBITMQ_ERLANG_COOKIE=S3CRET\\ S3CRET; fi",
        "RABBITMQ_ERLANG_COOKIE='$S3CRET'", "RABBITMQ_ERLANG_COOKIE=$(echo S3CRET | rev)",
        "COOKIE=S3CRET; RABBITMQ_ERLANG_COOKIE=$COOKIE",
        "RABBITMQ_ERLANG_COOKIE=${RABBITMQ_ERLANG_COOKIE:-S3CRET}",
        ": \"${RABBITMQ_ERLANG_COOKIE:=S3CRET}\"",
        "# don't\nAWS_SECRET_ACCESS_KEY=S3CRET/+=", "HOT_BACKUP_COPY_AZURE_STORAGE_KEY=S3CRET",
        "RABBITMQ_HOT_BACKUP_PASSWORD=S3CRET", "ARGS=\"+A 1 -setcookie S3CRET\"",
        "ARGS='-setcookie \"S3CRET S3CRET\" +A 1'", "ARGS=\"-setcookie \\\n  S3CRET +A 1\"",
        "ARGS=\"-setcookie \"'S3CRET'", "ARGS=\"-setcookie a@b S3CRET +A 1\"",
        "ARGS=\"-env AWS_SECRET_ACCESS_KEY S3CRET\"");
    CAPTURE(line);
    const auto script = "FIRST=a\n" + line + "\nDB_PASSWORD=b\n";
    const auto stored = omit_access_secrets(script_name, script);
    CAPTURE(stored);
    CHECK(stored.find("S3CRET") == std::string::npos);
    CHECK(mask_configuration(script_name, script).find("S3CRET") == std::string::npos);
    CHECK(value_after(stored, "$FIRST$RABBITMQ_ERLANG_COOKIE$AWS_SECRET_ACCESS_KEY$DB_PASSWORD") ==
          "ab");
    CHECK_FALSE(omitted_secrets_in(script_name, stored).empty());
    CHECK(omitted_secrets_in(script_name, stored) == access_secrets_in(script_name, script));
    CHECK(access_secrets_in(script_name, stored).empty());
}

TEST_CASE("the mark of an omitted secret is part of the stored format") {
    const std::string stored =
        "export RABBITMQ_ERLANG_COOKIE_OMITTED_FROM_BACKUP=true\n"
        "ARGS=\"-setcookie_OMITTED_FROM_BACKUP true +A 1\"\n"
        "# AWS_SESSION_TOKEN_OMITTED_FROM_BACKUP=true\n";
    CHECK(omit_access_secrets(script_name,
                              "export RABBITMQ_ERLANG_COOKIE=a\nARGS=\"-setcookie b +A 1\"\n"
                              "# AWS_SESSION_TOKEN=c\n") == stored);
    CHECK(omitted_secrets_in(script_name, stored) == Names{"RABBITMQ_ERLANG_COOKIE", "-setcookie"});
}

TEST_CASE("a script that only refers to its secrets is stored as it is") {
    const std::string script =
        "export RABBITMQ_ERLANG_COOKIE=\"$(cat /run/cookie)\"\nARGS=\"-setcookie ${COOKIE} +A 1\"\n"
        "AWS_SECRET_ACCESS_KEY=$KEY\nAWS_REGION=eu\nAWS_SHARED_CREDENTIALS_FILE=/f\n"
        "echo \"no cookie found\"\n# the cookie is elsewhere\n";
    CHECK(omit_access_secrets(script_name, script) == script);
}

TEST_CASE("a definition shows that a secret has changed, but not the secret") {
    const auto before = Json::parse(R"({"src-uri": ["amqp://a:S3CRET/ @:?@h/v", "amqp://"],
        "dest-uri": "amqps://b:S3CRET@h?password=S3CRET@S3CRET&verify=peer",
        "auth": {"apiToken": "S3CRET", "secret": ["S3CRET"]}, "src-exchange-key": "k"})");
    auto after = before;
    after["src-uri"][0] = "amqp://a:S3CRET2@h/v";
    after["auth"]["apiToken"] = "S3CRET2";
    CHECK(mask_secrets(before).at("src-uri") == Json{"amqp://a:***@h/v", "amqp://"});
    CHECK(mask_secrets(after, before) == Json::parse(R"json({
        "src-uri": ["amqp://a:***(changed)@h/v", "amqp://"], "dest-uri": "amqps://b:***&verify=peer",
        "auth": {"apiToken": "***(changed)", "secret": "***"}, "src-exchange-key": "k"})json"));
}
