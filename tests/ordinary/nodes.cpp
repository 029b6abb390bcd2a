#include "tests/ordinary/nodes.hpp"

#include "tests/harness/wait.hpp"
#include "tests/tools/document.hpp"

#include <sstream>

namespace ordinary {
namespace {

using hot_backup::Error;
using hot_backup::ErrorCode;

void require_success(const std::string& command, const harness::Result& result) {
    if (result.exit_code != 0) {
        throw Error(ErrorCode::failed, command + " exited with status " +
                                           std::to_string(result.exit_code) + ":\n" +
                                           result.output + result.error_output);
    }
}

harness::BrokerOptions node_options(Copies copies) {
    // Move messages needs the shovel plugin.
    harness::BrokerOptions options{.plugins = {"rabbitmq_shovel"}};
    if (copies == Copies::in_encrypted_bucket) {
        // A request that lacks the endpoint must not leave this machine.
        static const harness::Port closed;
        options.environment = {
            {"AWS_EC2_METADATA_DISABLED", "true"},
            {"HTTPS_PROXY", "http://127.0.0.1:" + std::to_string(closed.number())},
            {"NO_PROXY", "localhost"}};
    }
    return options;
}

}  // namespace

// Machines do not share their temporary directories, where restores keep journals.
harness::Result run_in_shell(const harness::Broker& node, const std::string& line) {
    return node.shell("export TMPDIR=$HOME; " + line, std::chrono::minutes(20));
}

harness::Result type_command(const harness::Broker& node, const std::string& arguments) {
    return run_in_shell(node, "rabbitmq-hot-backup " + arguments);
}

std::vector<nlohmann::json> lines_of_command(const harness::Broker& node,
                                             const std::string& arguments,
                                             const std::string& message_type) {
    const auto result = type_command(node, arguments + " --json");
    require_success(arguments, result);
    std::vector<nlohmann::json> lines;
    std::istringstream output(result.output);
    for (std::string text; std::getline(output, text);) {
        auto line = nlohmann::json::parse(text);
        if (line.at("message_type") == message_type) {
            lines.push_back(std::move(line));
        }
    }
    return lines;
}

Nodes::Nodes(std::size_t count, Copies copies) : cluster_(count, node_options(copies)) {
    if (copies == Copies::in_encrypted_bucket) {
        bucket_.emplace(harness::S3Product::minio);
    }
}

void Nodes::protect(Schedule schedule) {
    const std::string option = schedule == Schedule::continuous ? "" : " --no-continuous";
    if (bucket_) {
        protect_with_bucket(option);
    } else {
        protect_with_directory(option);
    }
}

void Nodes::run_setup(const std::string& command) {
    auto result = run_in_shell(at(0), command);
    if (result.exit_code != 0) {
        // What its drill has found, if that is why it failed.
        result.error_output += type_command(at(0), "show latest --list findings").output;
    }
    require_success(command, result);
    std::istringstream output(result.output);
    for (std::string line; std::getline(output, line);) {
        if (line.contains("rabbitmq-hot-backup recover ")) {
            recovery_command_ = line;
        }
    }
}

void Nodes::protect_with_bucket(const std::string& option) {
    using harness::S3Server;
    harness::write_file(at(0).directory() / "credentials",
                        std::string("[default]\naws_access_key_id = ") + S3Server::access_key +
                            "\naws_secret_access_key = " + S3Server::secret_key + '\n');
    const auto setup = std::string("rabbitmq-hot-backup setup --copy-to s3://") + S3Server::bucket +
                       "/copies --endpoint " + bucket_->endpoint() + " --ca-file " +
                       bucket_->ca_file().string() +
                       " --credentials-file credentials --key-file hot-backup.key --generate-key";
    run_setup(setup + option);
}

void Nodes::protect_with_directory(const std::string& option) {
    const auto blocks = tools::commands_below(
        "../README.md", "Protect a broker",
        {{"sudo ", ""}, {"/mnt/offsite", offsite_.path}, {" setup ", " setup" + option + ' '}});
    if (blocks.empty()) {
        throw Error(ErrorCode::failed, "README.md has no commands below \"Protect a broker\"");
    }
    for (const auto& block : blocks) {
        for (const auto& command : block) {
            run_setup(command);
        }
    }
}

void Nodes::start(harness::Broker& node) {
    node.start();
    node.await();
    cluster_.wait_until_whole();
}

void Nodes::roll_over() {
    for (std::size_t number = 0; number < size(); ++number) {
        const auto& node = at(number);
        const auto log = node.eval(R"(
            Logs = filelib:wildcard(filename:join(rabbit:data_dir(), "quorum/*/*.wal")),
            ok = ra_log_wal:force_roll_over(ra_log_wal),
            lists:last(Logs).)");
        harness::wait_for("the rollover on " + node.node(),
                          [&] { return node.call("filelib", "is_file", {log}).is_atom("false"); });
    }
}

void Nodes::move_leaders() {
    const auto queues = at(0).eval(R"(
        list_to_tuple([{Name, node()} || Q <- rabbit_amqqueue:list(),
                                         {Name, _} <- [amqqueue:get_pid(Q)]]).)");
    for (std::size_t number = 0; queues.element(number) != nullptr; ++number) {
        const auto& member = *queues.element(number);
        std::optional<erlang::Term> old_leader;
        std::size_t candidate = number;
        // A transfer to a member that lags behind fails, so it is repeated.
        harness::wait_for("a new leader of " + erlang::to_string(member), [&] {
            const auto members = at(0).call("ra", "members", {member});
            if (!members.element(0)->is_atom("ok")) {
                return false;
            }
            const auto& leader = *members.element(2);
            if (old_leader && leader != *old_leader) {
                return true;
            }
            old_leader = leader;
            const auto next_node = erlang::atom(at(++candidate % size()).node());
            at(0).call("ra", "transfer_leadership",
                       {leader, erlang::tuple({*member.element(0), next_node})});
            return false;
        });
    }
}

}  // namespace ordinary
