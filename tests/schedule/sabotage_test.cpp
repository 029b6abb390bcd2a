// A protected broker is sabotaged, and then restored. Green must imply that restores succeed, from
// the repository and from the copy alone.
#include "sidecar/repository/encryption/key_source.hpp"
#include "sidecar/repository/format/checksummed_text.hpp"
#include "sidecar/repository/repository.hpp"
#include "tests/harness/amqp_client.hpp"
#include "tests/harness/plugin_settings.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/seed.hpp"
#include "tests/harness/wait.hpp"
#include "tests/schedule/other_disk.hpp"
#include "tests/schedule/verdicts.hpp"

#include <catch2/catch.hpp>

#include <linux/capability.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <iostream>

namespace sabotage_cases {
namespace {

using namespace harness;
using namespace schedule_tests;
namespace fs = std::filesystem;

BrokerOptions encrypted_with(const fs::path& key) {
    // From here on, permissions also bind the programs that root starts.
    for (const int capability : {CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH}) {
        REQUIRE((::geteuid() != 0 || ::prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) == 0));
    }
    write_file(key, run_cli({"key", "generate"}).output);
    fs::permissions(key, fs::perms::owner_read | fs::perms::owner_write);
    return {.configuration =
                "collect_statistics = coarse\nhot_backup.min_free_space = "
                "0\nhot_backup.encryption.key_file = " +
                key.string() + '\n'};
}

void remove_file(const fs::path& file) {
    fs::remove(file);
}
void halve(const fs::path& file) {
    fs::resize_file(file, fs::file_size(file) / 2);
}
void forbid(const fs::path& file) {
    fs::permissions(file, fs::perms::none);
}
void flip(const fs::path& file) {
    auto bytes = read_file(file);
    bytes.at(bytes.size() / 2) ^= 1;
    write_file(file, bytes);
}

using Harm = std::function<void(const fs::path&)>;

struct Victim {
    Victim() {
        AmqpClient(broker.amqp_port()).declare_queue("orders");
        set_hot_backup(broker, "time_zone", "utc");
        set_hot_backup(broker, "schedule", distant);
        set_hot_backup(broker, "drill.schedule", distant);
        publish();
        REQUIRE(run_on(broker, {"setup", "--copy-to", copy}).exit_code == 0);
        record_backups();
    }

    hot_backup::Repository open(const fs::path& place) const {
        return hot_backup::Repository::open(hot_backup::posix_file_system(), place, {key, {}, {}});
    }

    CliResult run_in(const fs::path& place, std::vector<std::string> words) const {
        words.insert(words.end(), {"--json", "-r", place, "--key-file", key});
        return run_cli(words, broker.client_options());
    }

    // Large enough that later backups refer to its pack.
    void publish() {
        auto& body = ledger.emplace_back(100'000, '\0');
        std::ranges::generate(body, [&] { return static_cast<char>(random()); });
        AmqpClient(broker.amqp_port()).publish("", "orders", body);
    }

    void record_backups() {
        for (const auto& file : files_in(broker.repository() / "manifests")) {
            published_before.emplace(file.stem(), ledger.size());
        }
    }

    static std::vector<fs::path> files_in(const fs::path& directory) {
        std::vector<fs::path> all(fs::directory_iterator(directory), {});
        std::ranges::sort(all);
        return all;
    }

    void round() {
        publish();
        run_on(broker, {"run-now"});
        wait_for("the round", [&] {
            return broker.eval("rabbit_hot_backup_schedule:is_busy().").is_atom("false");
        });
        record_backups();
    }

    void restore_from_both() {
        for (const auto& place : {broker.repository(), copy}) {
            const TempDir target;
            const auto node =
                run_in(place, {"restore", "latest", "--owner", std::to_string(::geteuid()),
                               "--target-dir", target / "node"});
            const auto queue = run_in(place, {"restore", "latest", "--queue", "orders", "--as",
                                              "restored", "--into", broker.node()});
            INFO(place << node.line("error") << queue.line("error"));
            REQUIRE(node.exit_code == 0);
            REQUIRE(queue.exit_code == 0);
            AmqpClient client(broker.amqp_port());
            std::size_t count = 0;
            while (const auto body = client.get("restored")) {
                REQUIRE((body == ledger.at(count++)));
            }
            CHECK(count == published_before.at(queue.line("summary").at("backup")));
            client.delete_queue("restored");
        }
    }

    bool passes_check() const { return run_on(broker, {"check", "--strict"}).exit_code == 0; }
    bool is_page_green() const { return page_of(broker).at("verdict") == "protected"; }

    // Returns whether `check` has noticed anything.
    bool judge() {
        const bool passes = passes_check();
        if (passes) {
            INFO("after check");
            restore_from_both();
        }
        round();
        if (is_page_green()) {
            INFO("after a round");
            restore_from_both();
        }
        return !passes;
    }

    void harm(const std::vector<fs::path>& victims, const Harm& action) {
        for (const auto& file : victims) {
            originals[file] = read_file(file);
            action(file);
        }
    }

    // The control: a verdict that is never green would pass everything else.
    void heal() {
        for (const auto& [file, bytes] : std::exchange(originals, {})) {
            fs::remove(file);
            write_file(file, bytes);
            fs::permissions(file, fs::perms::owner_read | fs::perms::owner_write);
        }
        for (const auto& place : {broker.repository(), copy}) {
            const auto verified = run_in(place, {"verify", "--all"});
            INFO(verified.line("damage") << verified.line("error"));
            REQUIRE(verified.exit_code == 0);
        }
        round();
        INFO(page_of(broker));
        REQUIRE(is_page_green());
    }

    void sabotage_files(const fs::path& place, const std::string& directory, const Harm& action) {
        auto victims = files_in(place / directory);
        const auto scope = random() % 3;  // all, the newest, or any one
        if (scope > 0) {
            victims = {scope == 1 ? victims.back() : victims.at(random() % victims.size())};
        }
        CAPTURE(scope, victims.front());
        // Packs that lose their manifest are collected, so heal() needs them too.
        harm(files_in(place / "packs"), [](const auto&) {});
        harm(victims, action);
        CHECK((judge() || scope > 0));
        heal();
    }

    // Each fault hits the repository in one turn, and the copy in the next.
    void sabotage_storage(const fs::path& place) {
        std::size_t number = place == copy ? 1 : 0;
        const auto sabotage = [&](const std::string& part, const char* name, const Harm& fault) {
            if (has_turn(number++, 2)) {
                std::cout << name << ' ' << (place.filename() / part).string() << '\n';
                sabotage_files(place, part, fault);
            }
        };
        for (const auto* directory : {"packs", "manifests"}) {
            sabotage(directory, "forbid", forbid);
            sabotage(directory, "halve", halve);
            sabotage(directory, "remove", remove_file);
        }
        sabotage("manifests", "flip", flip);
        sabotage("keys", "remove", remove_file);
    }

    // As if the clock had been years ahead during the last backup.
    void postdate(const fs::path& manifest) const {
        const auto repository = open(broker.repository());
        auto text = hot_backup::read_whole(repository.file_system(), manifest);
        text.resize(text.size() - hot_backup::seal_size);
        const std::string field = R"("instant":"2)";
        text.at(text.find(field) + field.size()) = '1';
        const auto file = repository.file_system().new_file(manifest);
        file->append(hot_backup::seal(text));
        file->commit();
    }

    TempDir files;
    OtherDisk disk;
    fs::path key = files / "key";
    fs::path copy = disk.path / "copy";
    std::string distant =
        "0 " + hot_backup::to_text(hot_backup::now() + std::chrono::hours(12)).substr(11, 2) +
        " * * *";
    Broker broker{encrypted_with(key)};
    std::mt19937 random{seed()};
    std::vector<std::string> ledger;
    std::map<std::string, std::size_t> published_before;  // by backup
    std::map<fs::path, std::string> originals;
};

}  // namespace

TEST_CASE_METHOD(Victim, "a green verdict implies that the repository and the copy restore") {
    CHECK_FALSE(judge());
    sabotage_storage(broker.repository());
    sabotage_storage(copy);

    // The listing does not change, so the node learns of it from `check`.
    harm(files_in(broker.repository() / "packs"), forbid);
    CHECK_FALSE(passes_check());
    CHECK(page_of(broker)["verdict"] == "unprotected");
    CHECK_THAT(
        erlang::to_string(broker.eval("rabbit_hot_backup_health:last_verified(3600)."), 1000),
        Catch::Contains("Permission denied"));
    CHECK(broker
              .eval("ok = rabbit_hot_backup_monitor:sync(),"
                    " map_get(is_readable, rabbit_hot_backup_status:document([])).")
              .is_atom("false"));
    heal();

    harm({key}, [](const auto& file) { write_file(file, run_cli({"key", "generate"}).output); });
    CHECK(judge());
    // Without `check`, the warning about a new key would outlast its reversal by five minutes.
    write_file(key, originals.at(key));
    run_on(broker, {"check"});
    heal();

    fs::rename(copy, disk.path / "unmounted");
    CHECK_FALSE(is_page_green());
    CHECK(judge());
    fs::rename(disk.path / "unmounted", copy);
    heal();

    harm({files_in(broker.repository() / "manifests").back()},
         [&](const auto& file) { postdate(file); });
    CHECK_FALSE(passes_check());
    CHECK(codes_in(page_of(broker)["problems"]).contains("clock_wrong"));
    heal();

    for (const auto* schedule : {"none", "@yearly"}) {
        set_hot_backup(broker, "schedule", schedule);
        CHECK_FALSE(is_page_green());
    }
    set_hot_backup(broker, "schedule", distant);

    // Only a reader finds a flipped bit, but any reader does.
    harm(files_in(broker.repository() / "packs"), flip);
    CHECK(run_in(broker.repository(), {"restore", "latest", "--owner", std::to_string(::geteuid()),
                                       "--target-dir", files / "node"})
              .exit_code == 3);
    CHECK_FALSE(passes_check());
    CHECK_FALSE(is_page_green());
    heal();

    broker.stop();
    fs::remove_all(broker.data_directory());
    broker.start();
    CHECK(run_on(broker, {"run-now"}).exit_code == 1);
    CHECK_FALSE(passes_check());
    CHECK(page_of(broker)["verdict"] == "unprotected");
}

}  // namespace sabotage_cases
