// Calls the function that its argument selects. Each one makes a static program load a module.
#include <dlfcn.h>
#include <grp.h>
#include <iconv.h>
#include <netdb.h>
#include <openssl/provider.h>
#include <pwd.h>
#include <unistd.h>

#include <string_view>
#include <tuple>

int main(int argc, char** argv) {
    const std::string_view kind = argc == 2 ? argv[1] : "";
    addrinfo hints{};
    addrinfo* found = nullptr;
    if (kind == "hostid") {
        ::gethostid();
    } else if (kind == "hosts") {
        std::ignore = ::getaddrinfo("unknown", nullptr, &hints, &found);
    } else if (kind == "idn") {
        hints.ai_flags = AI_CANONNAME | AI_CANONIDN;
        std::ignore = ::getaddrinfo("localhost", nullptr, &hints, &found);
    } else if (kind == "passwd") {
        ::getpwnam("unknown");
    } else if (kind == "group") {
        ::getgrnam("unknown");
    } else if (kind == "services") {
        ::getservbyname("unknown", "tcp");
    } else if (kind == "iconv") {
        std::ignore = ::iconv_open("UTF-16", "ISO-8859-2");
    } else if (kind == "provider") {
        ::OSSL_PROVIDER_load(nullptr, "legacy");
    } else if (kind == "dlopen") {
        ::dlopen("libnss_myhostname.so.2", RTLD_NOW);
    } else {
        return 2;
    }
    return 0;
}
