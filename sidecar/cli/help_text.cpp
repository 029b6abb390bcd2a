#include "sidecar/cli/help_text.hpp"

#include <algorithm>
#include <array>

namespace hot_backup {
namespace {

constexpr std::string_view exit_codes =
    "Exit codes: 0 done; 1 failed; 2 wrong usage; 3 verification found damage; 10 no such backup\n"
    "or repository; 11 repository locked; 12 cannot reach or authenticate to the node;\n"
    "13 the backup is protected; 130 interrupted.";

struct Examples {
    std::string_view command;
    std::string_view lines;
};

// clang-format off
constexpr std::array<Examples, 21> all_examples{{
    {"", "  sudo rabbitmq-hot-backup create\n"
         "  sudo rabbitmq-hot-backup list\n"
         "  sudo rabbitmq-hot-backup verify latest\n"},
    {"create", "  sudo rabbitmq-hot-backup create\n"
               "  sudo rabbitmq-hot-backup create --repository /mnt/backups --rate-limit 50MB\n"},
    {"list", "  sudo rabbitmq-hot-backup list\n"
             "  rabbitmq-hot-backup list --repository /mnt/backups --json\n"},
    {"show", "  sudo rabbitmq-hot-backup show latest\n"
             "  sudo rabbitmq-hot-backup show --at \"2026-12-18 14:05\"\n"
             "  sudo rabbitmq-hot-backup show latest --list queues --sort messages --reverse\n"},
    {"diff", "  sudo rabbitmq-hot-backup diff 20261122T073241.512Z latest\n"
             "  sudo rabbitmq-hot-backup diff --at \"2 hours ago\"\n"},
    {"history", "  sudo rabbitmq-hot-backup history --queue orders --since \"2 hours ago\"\n"
                "  sudo rabbitmq-hot-backup history --deleted\n"},
    {"verify", "  sudo rabbitmq-hot-backup verify latest\n"
               "  sudo rabbitmq-hot-backup verify latest --boot\n"},
    {"definitions", "  sudo rabbitmq-hot-backup definitions latest --output definitions.json\n"},
    {"archive", "  sudo rabbitmq-hot-backup archive latest --output backup.tar\n"},
    {"copy", "  sudo rabbitmq-hot-backup copy --to /mnt/offsite\n"
             "  sudo rabbitmq-hot-backup copy latest --to /mnt/offsite\n"},
    {"restore", "  sudo rabbitmq-hot-backup restore latest "
                "--target-dir /var/lib/rabbitmq/mnesia/rabbit@HOST\n"
                "  sudo rabbitmq-hot-backup restore latest --queue orders\n"
                "  sudo rabbitmq-hot-backup restore --since 14:05 --queue orders\n"
                "  rabbitmq-hot-backup restore latest --queue orders --into amqps://USER@HOST\n"},
    {"messages", "  sudo rabbitmq-hot-backup messages latest --queue //orders --count 20\n"
                 "  sudo rabbitmq-hot-backup messages latest --queue //orders --grep 4711\n"},
    {"search", "  sudo rabbitmq-hot-backup search 4711\n"
               "  sudo rabbitmq-hot-backup search 4711 --queue //orders --since \"2 hours ago\"\n"},
    {"import", "  sudo rabbitmq-hot-backup import --queue //orders messages.jsonl\n"},
    {"standby", "  sudo rabbitmq-hot-backup standby --into rabbit@HOST --repository /mnt/backups\n"
                "  sudo rabbitmq-hot-backup standby status\n"
                "  sudo rabbitmq-hot-backup standby promote --at 14:05\n"},
    {"delete", "  sudo rabbitmq-hot-backup delete 20261122T073241.512Z\n"},
    {"protect", "  sudo rabbitmq-hot-backup protect latest --reason \"before the upgrade\"\n"},
    {"unprotect", "  sudo rabbitmq-hot-backup unprotect 20261122T073241.512Z\n"},
    {"note", "  sudo rabbitmq-hot-backup note latest --text \"copied to tape\"\n"},
    {"key", "  sudo rabbitmq-hot-backup key create --key-file /etc/rabbitmq/hot-backup.key\n"
            "  sudo rabbitmq-hot-backup key export --key-file /etc/rabbitmq/hot-backup.key\n"
            "  rabbitmq-hot-backup key generate --key-file hot-backup.key\n"},
    {"prune", "  sudo rabbitmq-hot-backup prune --keep-daily 7 --keep-weekly 4 --dry-run\n"},
}};
// clang-format on

}  // namespace

std::string help_footer(std::string_view command) {
    const auto* const examples = std::ranges::find(all_examples, command, &Examples::command);
    std::string text;
    if (examples != all_examples.end()) {
        text.append("Examples:\n").append(examples->lines).append("\n");
    }
    return text.append(exit_codes);
}

}  // namespace hot_backup
