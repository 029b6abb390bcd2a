// A broker is lost three times in a row, and its operator has only the file of the first `setup`.
// The seed chooses where the cluster, the old name, the failover and the eager applications come.
#include "sidecar/base/shell_word.hpp"
#include "tests/compatibility/machine.hpp"
#include "tests/harness/administration.hpp"
#include "tests/harness/cluster.hpp"
#include "tests/harness/s3_server.hpp"
#include "tests/ordinary/dice.hpp"
#include "tests/ordinary/ledger.hpp"
#include "tests/recover/operator.hpp"

#include <memory>

namespace losses_cases {

using namespace harness;
using namespace recover_tests;
using Catch::Contains;

namespace {

constexpr std::size_t losses = 3;

// How the broker is replaced after one loss.
struct Replacement {
    std::size_t nodes = 1;
    bool has_old_name = false;
    bool is_failover = false;
    bool has_eager_applications = false;
};

// The old name follows a single node, and the standby runs beside its primary.
std::vector<Replacement> plan_replacements(ordinary::Dice& dice) {
    std::vector<Replacement> plan(losses);
    const auto cluster = dice.below(losses);
    const std::size_t old_name = cluster == 0 ? 2 : 0;
    plan[cluster].nodes = 3;
    plan[old_name].has_old_name = true;
    plan[old_name].has_eager_applications = true;
    plan[(old_name + 1 + dice.below(2)) % losses].is_failover = true;
    return plan;
}

// Two work queues in the default vhost, and their ledgers.
class Applications {
public:
    void start(const Broker& node) {
        AmqpClient client(node.amqp_port());
        client.declare_exchange("work", "direct");
        for (const auto& [queue, ledger] : ledgers_) {
            client.declare_queue(queue, {.arguments = {{"x-queue-type", {queue}}}});
            client.bind_queue(queue, "work", queue);
        }
    }

    void publish(const Broker& node, std::size_t messages) {
        AmqpClient client(node.amqp_port());
        for (auto& [queue, ledger] : ledgers_) {
            for (std::size_t count = 0; count < messages; ++count) {
                client.publish("work", queue, ledger.publish(false, 100));
            }
        }
    }

    void process(const Broker& node, std::size_t most) {
        AmqpClient client(node.amqp_port());
        for (auto& [queue, ledger] : ledgers_) {
            for (std::size_t count = 0; count < most; ++count) {
                const auto body = client.get(queue);
                if (!body) {
                    break;
                }
                ledger.process(*body);
            }
        }
    }

    void await_acknowledgements(const Broker& node) const {
        for (const auto& [queue, ledger] : ledgers_) {
            await_depth(node, queue, ledger.outstanding());
        }
    }

    std::string audit(const Broker& node) {
        process(node, SIZE_MAX);
        std::string discrepancies;
        for (auto& [queue, ledger] : ledgers_) {
            discrepancies += ledger.audit();
        }
        return discrepancies;
    }

private:
    std::map<std::string, ordinary::Ledger> ledgers_{{"classic", ordinary::Ledger("classic")},
                                                     {"quorum", ordinary::Ledger("quorum")}};
};

class Site {
public:
    Site() {
        applications_.start(node());
        node().eval(R"(
            ok = rabbit_vhost:update_metadata(<<"/">>, #{description => <<"shop">>}, <<"test">>),
            ok = rabbit_vhost_limit:set(<<"/">>, #{<<"max-connections">> => 500}, <<"test">>).)");
        set_policy(node(), {"/", "bounded", "^(classic|quorum)$", R"({"max-length": 100000})"});
        const auto credentials = node().directory() / "credentials";
        write_file(credentials, std::string("[default]\naws_access_key_id = ") +
                                    S3Server::access_key +
                                    "\naws_secret_access_key = " + S3Server::secret_key + '\n');
        type(node(), "setup --copy-to s3://backups/copies --endpoint " + store_.endpoint() +
                         " --ca-file " + store_.ca_file().string() + " --credentials-file " +
                         credentials.string() + " --recovery-file " + file_);
        kept_ = read_file(file_);
    }

    void lose_and_replace(const Replacement& way, ordinary::Dice& dice) {
        auto standby = way.is_failover ? start_standby(way.nodes) : nullptr;
        work(dice);
        const auto lost = export_of(node());
        const auto old_name = node().node();
        // A loss between the copies of two members is reported as one, with exit status 1.
        for (std::size_t number = 0; number < broker_->size(); ++number) {
            compatibility::await_jobs(broker_->at(number));
        }
        for (std::size_t number = 0; number < broker_->size(); ++number) {
            broker_->at(number).power_off();
        }
        broker_.reset();
        if (standby) {
            broker_ = std::move(standby);
        } else if (way.has_old_name) {
            const std::vector<NodeImage> empty_node{{.base = {}, .node = old_name}};
            broker_ = std::make_unique<Cluster>(empty_node, machine());
        } else {
            broker_ = std::make_unique<Cluster>(way.nodes, machine());
        }
        REQUIRE((node().node() == old_name) == way.has_old_name);
        if (way.has_eager_applications) {
            applications_.start(node());
            applications_.publish(node(), 5);
        }
        const auto printed =
            type(node(), way.is_failover ? "standby promote" : "recover " + file_ + " --yes");
        INFO(printed);
        CHECK_THAT(printed, Contains("has taken the place of") &&
                                Contains("left out           nothing") &&
                                !Contains("keeps its password"));
        check_same_export(lost, node());
        CHECK(applications_.audit(node()).empty());
        undo_purge_of_predecessor();
        check_protected();
        CHECK(read_file(file_) == kept_);
    }

private:
    const Broker& node() const { return broker_->at(0); }

    static BrokerOptions machine() {
        // A request that lacks the endpoint must not leave this machine.
        static const Port closed;
        return {
            .environment = {{"AWS_EC2_METADATA_DISABLED", "true"},
                            {"HTTPS_PROXY", "http://127.0.0.1:" + std::to_string(closed.number())},
                            {"NO_PROXY", "localhost"}}};
    }

    std::unique_ptr<Cluster> start_standby(std::size_t nodes) const {
        auto options = machine();
        if (nodes == 1) {
            options.configuration = "hot_backup.standby.repository = " + file_ + '\n';
        }
        auto standby = std::make_unique<Cluster>(nodes, options);
        const auto& first = standby->at(0);
        if (nodes > 1) {
            type(first, "standby --once --into " + first.node() + " --repository " + file_);
        }
        wait_for("the standby's first round", [&] {
            const auto status = run_cli({"standby", "status", "--json", "--into", first.node()},
                                        first.client_options());
            return status.line("summary")["backup"].is_string();
        });
        return standby;
    }

    // Each broker has definitions and messages that none of its predecessors had.
    void work(ordinary::Dice& dice) {
        const auto name = "generation" + std::to_string(++generation_);
        add_vhost(node(), name);
        add_user(node(), name, "secret");
        applications_.publish(node(), 20 + dice.below(30));
        applications_.process(node(), dice.below(20));
        applications_.await_acknowledgements(node());
        publish_all(node(), "mail", mail());
        type(node(), "run-now");
        AmqpClient(node().amqp_port()).purge_queue("mail");
        type(node(), "run-now");
    }

    std::vector<std::string> mail() const {
        return numbered("mail of " + std::to_string(generation_) + ':', 15);
    }

    // The first one that the text suggests, without the program's name.
    static std::string suggested(const std::string& command, const std::string& text) {
        INFO(text);
        const auto begin = text.find("rabbitmq-hot-backup " + command + ' ');
        REQUIRE(begin != std::string::npos);
        const auto line = text.substr(begin, text.find('\n', begin) - begin);
        return line.substr(line.find(' ') + 1);
    }

    void undo_purge_of_predecessor() const {
        const auto list = suggested("undo", type(node(), "undo"));
        CHECK_THAT(type(node(), list), Contains("purge") && Contains("mail"));
        const auto source = list.substr(list.find(" --repository"));
        const auto search = "search '" + mail().back() + "' --queue mail";
        CHECK_THAT(type(node(), search + " --repository " + file_),
                   Contains("not read: ") && Contains(list.substr(list.find("--source"))));
        CHECK_THAT(type(node(), search + source), Contains("1 message found"));
        const auto history = type(node(), "history --queue mail" + source);
        CHECK_THAT(type(node(), suggested("undo", history) + " --dry-run"),
                   Contains("15 messages"));

        const auto undo = suggested("undo", type(node(), "undo mail", 1));
        CHECK_THAT(type(node(), undo), Contains("Restored 15 messages"));
        CHECK_THAT(type(node(), undo), Contains("already undone"));
        CHECK(take_all(node(), "mail") == mail());
    }

    void check_protected() const {
        for (std::size_t number = 0; number < broker_->size(); ++number) {
            const auto result = schedule_tests::run_on(broker_->at(number), {"check"});
            INFO(result.output);
            CHECK(result.line("summary").at("verdict") == "protected");
        }
    }

    TempDir safe_;
    std::string file_ = safe_ / "broker.recovery";
    std::string kept_;
    S3Server store_{S3Product::minio};
    std::unique_ptr<Cluster> broker_ = std::make_unique<Cluster>(1, machine());
    Applications applications_;
    int generation_ = 0;
};

}  // namespace

TEST_CASE("one file recovers a broker three times, with its definitions, messages and backups") {
    S3Server::skip_unless_installed(S3Product::minio);
    ordinary::Dice dice;
    Site site;
    for (const auto& way : plan_replacements(dice)) {
        CAPTURE(way.nodes, way.has_old_name, way.is_failover, way.has_eager_applications);
        site.lose_and_replace(way, dice);
    }
}

}  // namespace losses_cases
