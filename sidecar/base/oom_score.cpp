#include "sidecar/base/oom_score.hpp"

#include "sidecar/base/environment.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <fstream>
#include <string_view>

namespace hot_backup {
namespace {

constexpr const char* oom_score_file = "/proc/self/oom_score_adj";

// Neither raising the score nor returning to the inherited one needs a privilege.
void set_oom_score(std::string_view score) noexcept {
    const int file = ::open(oom_score_file, O_WRONLY | O_CLOEXEC);
    if (file >= 0) {
        [[maybe_unused]] const auto written = ::write(file, score.data(), score.size());
        ::close(file);
    }
}

bool is_killed_as_group(const std::filesystem::path& group) {
    return std::ifstream(group / "memory.oom.group").get() == '1';
}

}  // namespace

bool dies_alone(const std::filesystem::path& root) {
    std::ifstream groups(root / "proc/self/cgroup");
    for (std::string line; std::getline(groups, line);) {
        if (!line.starts_with("0::/")) {
            continue;  // version 1 has neither mechanism
        }
        auto group = root / "sys/fs/cgroup";
        bool together = is_killed_as_group(group);
        for (const auto& name : std::filesystem::path(line.substr(4))) {
            together |= is_killed_as_group(group /= name);
        }
        return !together && (!line.ends_with(".service") ||
                             environment_value("HOT_BACKUP_OOM_POLICY") == "continue");
    }
    return true;
}

void offer_to_oom_killer() noexcept {
    set_oom_score("900");  // of 1000
}

OomOffer::OomOffer() {
    if (dies_alone() && std::ifstream(oom_score_file) >> inherited_) {
        offer_to_oom_killer();
    }
}

OomOffer::~OomOffer() {
    if (!inherited_.empty()) {
        set_oom_score(inherited_);
    }
}

}  // namespace hot_backup
