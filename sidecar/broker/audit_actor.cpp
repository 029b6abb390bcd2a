#include "sidecar/broker/audit_actor.hpp"

#include "sidecar/base/process_identity.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/fields.hpp"

#include <pwd.h>
#include <unistd.h>

#include <array>

namespace hot_backup {

std::string operating_system_user() {
    passwd entry{};
    passwd* found = nullptr;
    std::array<char, 4096> buffer{};
    ::getpwuid_r(::getuid(), &entry, buffer.data(), buffer.size(), &found);
    return found != nullptr ? found->pw_name : std::to_string(::getuid());
}

erlang::Term audit_actor() {
    return make_map(
        {{"user", erlang::binary("os:" + replace_invalid_utf8(operating_system_user()))},
         {"address", erlang::binary(replace_invalid_utf8(this_process().host))}});
}

}  // namespace hot_backup
