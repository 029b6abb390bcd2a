#include "tests/twin/site.hpp"

#include "sidecar/base/environment.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/wait.hpp"
#include "tests/tools/document.hpp"

namespace twin {

void type_command(const harness::Broker& node, const std::string& line) {
    const auto result = node.shell("export TMPDIR=$HOME; " + line, std::chrono::minutes(10));
    if (result.exit_code != 0) {
        throw hot_backup::Error(hot_backup::ErrorCode::failed,
                                line + " exited with status " + std::to_string(result.exit_code) +
                                    ":\n" + result.output + result.error_output);
    }
}

Site::Site(bool has_plugin)
    : has_plugin_(has_plugin), epmd_(std::make_shared<const harness::Epmd>()) {
    start("first@localhost", "");
    if (has_plugin_) {
        const auto blocks = tools::commands_below(
            "../README.md", "Protect a broker", {{"sudo ", ""}, {"/mnt/offsite", offsite_.path()}});
        for (const auto& command : blocks.at(0)) {
            type_command(at(Node::first), command);
        }
    }
}

void Site::start_second_node() {
    start("second@localhost",
          "cluster_formation.peer_discovery_backend = classic_config\n"
          "cluster_formation.classic_config.nodes.1 = first@localhost\n"
          "cluster_formation.classic_config.nodes.2 = second@localhost\n");
}

void Site::back_up() const {
    if (has_plugin_) {
        type_command(at(Node::first), "rabbitmq-hot-backup run-now");
    }
}

void Site::start(const std::string& name, const std::string& configuration) {
    const auto store = hot_backup::environment_value("HOT_BACKUP_TEST_METADATA").value_or("");
    if (!store.empty()) {
        harness::skip_without_store(store);
    }
    nodes_.emplace_back(harness::BrokerOptions{
        .hot_backup = has_plugin_,
        .configuration = configuration +
                         "vm_memory_high_watermark.absolute = " + std::to_string(watermark) + '\n',
        .metadata_store = store,
        // RabbitMQ's own boot: the harness's quick one is a module of the plugin.
        .environment = {{"RABBITMQ_BOOT_MODULE", std::nullopt},
                        {"RABBITMQ_SERVER_START_ARGS", std::nullopt}},
        .node = name,
        .epmd = epmd_,
        .cookie = nodes_.empty() ? "" : nodes_.front().cookie()});
}

}  // namespace twin
