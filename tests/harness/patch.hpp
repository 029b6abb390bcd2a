// Injects a fault into a running broker.
#pragma once

#include "tests/harness/broker.hpp"

#include <string>

namespace harness {

// Replaces a function of the plugin for its lifetime.
class Patch {
public:
    Patch(const Broker& broker, std::string module, const std::string& function)
        : broker_(broker), module_(std::move(module)) {
        broker_.eval("rabbit_hot_backup_patch:load([{" + module_ + ", \"" + function + "\"}]).");
    }
    Patch(const Patch&) = delete;
    Patch& operator=(const Patch&) = delete;
    ~Patch() {
        broker_.eval("M = " + module_ + ", code:purge(M), code:load_file(M), code:purge(M).");
    }

private:
    const Broker& broker_;
    std::string module_;
};

}  // namespace harness
