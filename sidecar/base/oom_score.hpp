// OOM score: influences which process the kernel kills first when memory runs out.
#pragma once

#include <filesystem>
#include <string>

namespace hot_backup {

// Whether the other processes of this cgroup, such as a broker, outlive an OOM kill of this one.
// Kubernetes kills the whole group. systemd stops the service, unless it has our drop-in.
bool dies_alone(const std::filesystem::path& root = "/");

// Makes this process a likelier victim than a broker. System calls only; failures are ignored.
void offer_to_oom_killer() noexcept;

// The same for its lifetime, if this process dies alone.
class OomOffer {
public:
    OomOffer();
    OomOffer(const OomOffer&) = delete;
    OomOffer& operator=(const OomOffer&) = delete;
    ~OomOffer();

private:
    std::string inherited_;
};

}  // namespace hot_backup
