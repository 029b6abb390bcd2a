// Name services: selects where a statically linked program looks up users, groups and hosts.
#pragma once

namespace hot_backup {

// main() calls it first. The static program cannot load the modules that nsswitch.conf lists
// (erlang_port/no_modules.cpp), and that file need not list any other source. From here on the C
// library reads /etc/passwd, /etc/group and /etc/hosts, and asks the DNS. Changes nothing in a
// program that is linked dynamically.
void use_own_name_services();

}  // namespace hot_backup
