#include "sidecar/cli/parsing/option_tasks.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

struct OptionTask {
    const char* title;
    std::string_view options;
};

constexpr std::array<OptionTask, 11> option_tasks{{
    {"choosing queues",
     "queue vhost exchange all everything exclude-queue exclude-vhost delayed delayed-only"},
    {"choosing a backup or period",
     "at since until as-of event tag source identity timeline with consumed no-consumed "
     "entered-only "
     "skip-retries no-skip-retries allow-minority"},
    {"filtering",
     "missing message from count grep filter regex ignore-case header property "
     "routing-key only-ids skip-ids match-by sort reverse offset limit"},
    {"delivering messages",
     "into as to-vhost via-exchange to-origin if-empty append allow-eviction keep-deadlines "
     "default-exchange "
     "keep-dead-lettering overdue again rate-limit journal"},
    {"definitions",
     "definitions-only messages-only users permissions parameters queue-type hold-links user "
     "restore-access"},
    {"a data directory",
     "target-dir from-directory part force owner as-node node-name rabbitmq-version salvage "
     "if-lost no-boot single-directory crash-recovery assume-down beside-cluster require-down"},
    {"retention",
     "keep-within keep-last keep-minutely keep-hourly keep-daily keep-weekly keep-monthly "
     "keep-yearly keep-tag "
     "time-zone configured"},
    {"clusters", "cluster this-node all-nodes allow-missing no-allow-missing"},
    {"following a primary", "delay check-interval local-copy once"},
    {"connecting over AMQP", "amqp-password-file amqp-ca-file amqp-cert-file amqp-key-file"},
    {"the sandbox", "boot rabbitmq-home scratch any-version boot-timeout"},
}};

constexpr std::string_view important_options =
    "copy-to recovery-file rehearse to queue vhost everything exchange target-dir keep-within "
    "keep-daily configured "
    "dry-run grep at since missing as into transient key-file generate-key credentials-file "
    "endpoint";

// npos if it is not in the list.
std::size_t place_in(std::string_view list, const KnownOption& option) {
    return (' ' + std::string(list) + ' ').find(' ' + option.long_name().substr(2) + ' ');
}

bool is_common(const KnownOption& option) {
    return option.common || option.names.back() == "--version";
}

}  // namespace

std::vector<OptionSection> sections_of(const KnownCommand& command) {
    // The program repeats a common option for each alias that one of its commands adds.
    std::vector<KnownOption> rest;
    std::ranges::copy_if(command.options, std::back_inserter(rest), [&](const KnownOption& option) {
        return command.find(option.names.front()) == &option;
    });
    OptionSection common{"Common options:", {}};
    std::ranges::copy_if(rest, std::back_inserter(common.options), is_common);
    std::erase_if(rest, is_common);
    const bool is_long = rest.size() > 10;
    std::vector<OptionSection> sections;
    for (const auto& task : option_tasks) {
        const auto place = [&](const KnownOption& option) {
            return place_in(task.options, option);
        };
        const auto belongs = [&](const KnownOption& option) {
            return place(option) != std::string::npos;
        };
        if (is_long && std::ranges::count_if(rest, belongs) >= 3) {
            OptionSection section{std::string("Options for ") + task.title + ':', {}};
            std::ranges::copy_if(rest, std::back_inserter(section.options), belongs);
            std::erase_if(rest, belongs);
            std::ranges::sort(section.options, {}, place);
            sections.push_back(std::move(section));
        }
    }
    if (!rest.empty()) {
        sections.insert(sections.begin(), {"Options:", rest});
    }
    sections.push_back(common);
    return sections;
}

std::vector<KnownOption> options_by_importance(const KnownCommand& command) {
    auto options = command.options;
    std::erase_if(options, is_common);
    std::ranges::stable_sort(
        options, {}, [](const KnownOption& option) { return place_in(important_options, option); });
    return options;
}

}  // namespace hot_backup
