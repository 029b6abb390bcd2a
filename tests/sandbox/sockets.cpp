#include "tests/sandbox/sockets.hpp"

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

namespace sandbox_test {

namespace fs = std::filesystem;

namespace {

using Owners = std::map<std::string, std::set<pid_t>>;  // by the socket's inode

fs::path proc_directory(pid_t process) {
    return "/proc/" + std::to_string(process);
}

void add_inodes(pid_t process, Owners& owners) {
    std::error_code gone;
    for (fs::directory_iterator fd(proc_directory(process) / "fd", gone), end; !gone && fd != end;
         fd.increment(gone)) {
        std::error_code closed;
        const auto target = fs::read_symlink(fd->path(), closed).string();
        if (target.starts_with("socket:[")) {
            owners[target.substr(8, target.size() - 9)].insert(process);
        }
    }
}

// The owners are in one network namespace.
void add_sockets(Owners& owners, SocketsByProcess& sockets) {
    if (owners.empty()) {
        return;
    }
    const auto proc = proc_directory(*owners.begin()->second.begin());
    for (const char* table : {"net/tcp", "net/tcp6"}) {
        std::ifstream lines(proc / table);
        for (std::string line; std::getline(lines, line);) {
            std::istringstream fields(line);
            std::string number, local, remote, state, skipped, inode;
            fields >> number >> local >> remote >> state;
            for (int n = 0; n < 5; ++n) {
                fields >> skipped;
            }
            fields >> inode;
            // The kernel lists a socket twice when the table grows between two reads.
            if (const auto found = owners.find(inode); found != owners.end()) {
                for (const pid_t process : found->second) {
                    sockets[process].push_back({local, remote, state == "0A"});
                }
                owners.erase(found);
            }
        }
    }
}

}  // namespace

SocketsByProcess sockets_of(const std::vector<pid_t>& processes) {
    // The kernel's tables are expensive to read, and the same throughout a network namespace.
    std::map<fs::path, Owners> by_namespace;
    for (const pid_t process : processes) {
        std::error_code gone;
        add_inodes(process,
                   by_namespace[fs::read_symlink(proc_directory(process) / "ns/net", gone)]);
    }
    SocketsByProcess sockets;
    for (auto& [name, owners] : by_namespace) {
        add_sockets(owners, sockets);
    }
    return sockets;
}

bool is_loopback(const std::string& address) {
    const auto host = address.substr(0, address.find(':'));
    return host == "0100007F" || host == "00000000000000000000000001000000" ||
           host == "0000000000000000FFFF00000100007F";
}

}  // namespace sandbox_test
