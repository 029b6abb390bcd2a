// The recovery file: its text, as users save it, and what it does to the storage settings.
#include "sidecar/base/unicode.hpp"
#include "sidecar/broker/recovery_file.hpp"
#include "sidecar/cli/recovery_file_option.hpp"
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/encryption/key_text.hpp"
#include "sidecar/setup/setup_storage.hpp"
#include "tests/harness/cli.hpp"
#include "tests/harness/paths.hpp"
#include "tests/recover/history.hpp"
#include "tests/repository/sample.hpp"

#include <catch2/catch.hpp>

#include <ranges>

namespace file_cases {

using namespace hot_backup;
using Catch::Contains;
using repository_test::error_of;

namespace {

const auto sample_path = harness::source_path("tests/recover/3.0.0.recovery");

std::string replaced(std::string text, const std::string& old, const std::string& with) {
    for (auto at = text.find(old); at != std::string::npos; at = text.find(old, at + with.size())) {
        text.replace(at, old.size(), with);
    }
    return text;
}

}  // namespace

TEST_CASE("the recovery file of version 3.0.0 is read, also as a key file") {
    const auto file = read_recovery_file(sample_path);
    CHECK(file.broker == "rabbitmq-cluster-id-sample");
    CHECK(file.destinations == std::vector<std::string>{"s3://backups/rabbitmq"});
    CHECK(file.settings.values.at("s3.endpoint") == "https://localhost:9000");
    CHECK_THAT(file.settings.files.at("s3.credentials_file"), Contains("= sample-secret"));
    CHECK_THAT(file.settings.files.at("s3.ca_file"),
               Catch::EndsWith("-----END CERTIFICATE-----\n"));
    CHECK(file.key == key_to_text(read_key_file(sample_path)));
    CHECK(to_text(file, "rabbit@a") == harness::read_file(sample_path));
}

TEST_CASE("a recovery file means the same however an editor has saved it") {
    const auto text = harness::read_file(sample_path);
    const harness::TempDir files;
    for (const auto& saved :
         {replaced(text, "\n", "\r\n"), replaced(text, "\n", "\r"), text.substr(0, text.size() - 1),
          std::string(utf8_byte_order_mark) + text, to_utf16_file(replaced(text, "\n", "\r\n")),
          replaced(text, "-----\n", "----- \n"), "\n\n" + text + "\n\n"}) {
        harness::write_file(files / "saved", saved);
        const auto file = read_recovery_file(files / "saved");
        CHECK(replaced(to_text(file, "rabbit@a"), " \n", "\n") == text);
        CHECK(file.key == key_to_text(read_key_file(files / "saved")));
    }
}

TEST_CASE("an invalid recovery file gets one error that names the cause and no secret") {
    const auto text = harness::read_file(sample_path);
    const std::vector<std::pair<std::string, std::string>> faults{
        {"", "neither a repository nor a recovery file"},
        {key_file_text(Secret::random()), "neither a repository nor a recovery file"},
        {replaced(text, "format = 1", "format = 2"), "unknown format"},
        {replaced(text, "destination = s3://", "destination = "), "line 6 has neither"},
        {replaced(text, "destination =", "# destination ="), "no line `destination"},
        {replaced(text, "s3.endpoint", "s3.endpiont"), "line 7 is not a known"},
        {replaced(text, "-----BEGIN s3.credentials_file-----\n[default]\n", ""), "not a known"},
        {replaced(text, "-----BEGIN key", "-----BEGIN keys"), "unknown block"},
        {replaced(text, "K9A8", "K9A9"), "line 1 of the key is mistyped"},
        {text + "broker = another\n", "repeats broker"},
        {text.substr(0, text.size() - 20), "ends before the line -----END s3.credentials_file"}};
    for (const auto& [invalid, cause] : faults) {
        const auto error = error_of([&] { parse_recovery_file(invalid, "kept"); });
        CHECK(error.code() == ErrorCode::usage);
        CHECK_THAT(error.what() + error.hint(),
                   Contains(cause) && Contains("kept") && !Contains("sample-secret"));
    }
    const harness::TempDir files;
    harness::write_file(files / "large", std::string(largest_recovery_file + 1, '#'));
    CHECK_THAT(error_of([&] { read_recovery_file(files / "large"); }).what(), Contains("larger"));
}

TEST_CASE("a recovery file decides the settings of its destination, and of no other location") {
    auto file = read_recovery_file(sample_path);
    StoreConfig config;
    config.adopt("AWS_REGION", "of-the-node");
    config.adopt("AWS_ACCESS_KEY_ID", "of-the-node");
    bind_storage(file, file.destinations.front(), config);
    const auto bound = config.for_location("s3://backups/rabbitmq/");
    CHECK(bound.value("AWS_ENDPOINT_URL_S3") == "https://localhost:9000");
    CHECK_FALSE(bound.value("AWS_REGION"));
    CHECK_FALSE(bound.value("AWS_ACCESS_KEY_ID"));
    CHECK(harness::read_file(bound.value("AWS_SHARED_CREDENTIALS_FILE").value()) ==
          file.settings.files.at("s3.credentials_file"));
    CHECK(config.for_location("s3://backups/other").value("AWS_REGION") == "of-the-node");

    INFO("without credentials in the file, those of the machine apply");
    file.settings.files.erase("s3.credentials_file");
    bind_storage(file, file.destinations.front(), config);
    CHECK(config.for_location("s3://backups/rabbitmq").value("AWS_ACCESS_KEY_ID") == "of-the-node");
}

TEST_CASE("only the permanent key of the profile in use leaves its machine") {
    std::string profiles =
        "[default]\ncredential_process = /bin/issue\n"
        "[backup]\naws_access_key_id = A\naws_secret_access_key = B\n"
        "[admin]\naws_access_key_id = C\naws_secret_access_key = D\n";
    const auto read = [&](const std::string&) { return profiles; };
    SettingValues variables{{"AWS_SHARED_CREDENTIALS_FILE", "/file"}, {"AWS_ENDPOINT_URL", "url"}};
    CHECK(portable_storage_settings(variables, read).files.empty());
    variables["AWS_PROFILE"] = "backup";
    const auto settings = portable_storage_settings(variables, read);
    CHECK(settings.values == SettingValues{{"s3.endpoint", "url"}});
    CHECK(settings.files.at("s3.credentials_file") ==
          "[default]\naws_access_key_id = A\naws_secret_access_key = B\n");
}

TEST_CASE("--repository accepts a recovery file") {
    recover_tests::History history;
    const auto backup = history.back_up("a");
    const auto file = history.path().parent_path() / "broker.recovery";
    harness::write_file(file, to_text({"a", {history.path()}, {}, {}}, "rabbit@a"));
    const auto listed = harness::run_cli({"list", "--json", "--repository", file});
    CHECK(listed.line("summary").at("backup") == backup);
    CHECK(harness::run_cli({"verify", "-r", file}).exit_code == 0);
    const auto checked = harness::run_cli({"check", "--verbose", "-r", file});
    CHECK_THAT(checked.output, Contains(history.path().string()) && !Contains("not a repository"));
}

TEST_CASE("an error names the recovery file, and not its blocks in memory") {
    const Error error(ErrorCode::failed, "cannot read /proc/self/fd/5", "See /proc/self/fd/14.");
    const auto named = naming_recovery_file(error, "kept");
    CHECK(named.what() + named.hint() == "cannot read keptSee kept.");
}

}  // namespace file_cases
