// All benchmarks are one program: bench NAME [OPTION...]. Exit code 1: a goal is missed; 2: nothing
// was measured.
#include <exception>
#include <iostream>
#include <map>
#include <string_view>

using Command = int(int argc, char** argv);

// clang-format off
namespace backups_bench { Command command; }
namespace changes_bench { Command command; }
namespace cluster_bench { Command command; }
namespace continuous_bench { Command command; }
namespace copies_bench { Command command; }
namespace encryption_bench { Command command; }
namespace dead_letters_bench { Command command; }
namespace everything_bench { Command command; }
namespace flush_bench { Command command; }
namespace full_bench { Command command; }
namespace increments_bench { Command command; }
namespace indexes_bench { Command command; }
namespace latency_bench { Command command; }
namespace message_log_bench { Command command; }
namespace metadata_bench { Command command; }
namespace page_bench { Command command; }
namespace pause_bench { Command command; }
namespace plan_bench { Command command; }
namespace readers_bench { Command command; }
namespace replicas_bench { Command command; }
namespace standby_bench { Command command; }
namespace start_bench { Command command; }
namespace store_bench { Command command; }
namespace transfer_bench { Command command; }
namespace undo_bench { Command command; }
namespace undo_day_bench { Command command; }
namespace undo_log_bench { Command command; }
// clang-format on

int main(int argc, char** argv) {
    const std::map<std::string_view, Command*> commands{
        {"backups", backups_bench::command},
        {"changes", changes_bench::command},
        {"cluster", cluster_bench::command},
        {"continuous", continuous_bench::command},
        {"copies", copies_bench::command},
        {"encryption", encryption_bench::command},
        {"dead-letters", dead_letters_bench::command},
        {"everything", everything_bench::command},
        {"flush", flush_bench::command},
        {"full", full_bench::command},
        {"increments", increments_bench::command},
        {"indexes", indexes_bench::command},
        {"latency", latency_bench::command},
        {"message_log", message_log_bench::command},
        {"metadata", metadata_bench::command},
        {"page", page_bench::command},
        {"pause", pause_bench::command},
        {"plan", plan_bench::command},
        {"readers", readers_bench::command},
        {"replicas", replicas_bench::command},
        {"standby", standby_bench::command},
        {"start", start_bench::command},
        {"store", store_bench::command},
        {"transfer", transfer_bench::command},
        {"undo", undo_bench::command},
        {"undo_day", undo_day_bench::command},
        {"undo_log", undo_log_bench::command},
    };
    const auto found = commands.find(argc > 1 ? argv[1] : "");
    if (found == commands.end()) {
        std::cerr << "usage: bench NAME [OPTION...], with one of these names:\n";
        for (const auto& [name, command] : commands) {
            std::cerr << "  " << name << '\n';
        }
        return 2;
    }
    try {
        return found->second(argc - 1, argv + 1);
    } catch (const std::exception& error) {
        std::cerr << "bench " << found->first << ": " << error.what() << '\n';
        return 2;
    }
}
