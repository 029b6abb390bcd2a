// libFuzzer: the input is a configuration file of a node. Each parser yields a result or an Error.
#include "sidecar/backup/named_files.hpp"
#include "sidecar/base/error.hpp"
#include "sidecar/broker/distribution_settings.hpp"
#include "sidecar/broker/inetrc.hpp"
#include "sidecar/broker/tls_settings.hpp"
#include "sidecar/restore/startup_paths.hpp"

#include <cstdint>

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace hot_backup;
    const std::string text(reinterpret_cast<const char*>(data), size);
    // These two read the files that the text names.
    if (text.find('/') == std::string::npos) {
        distribution_settings(text);
        parse_inetrc(text);
    }
    try {
        client_tls_options(text, {{"client_crl_cache", text}, {"client_depth", text}});
    } catch (const Error&) {
        // The other parsers still get the text.
    }
    try {
        configured_storage(text, text, text);
        value_files(text, "/");
        for (const char* name :
             {"rabbitmq.conf", "rabbitmq-env.conf", "advanced.config", "hot_backup_paths"}) {
            named_files(name, text);
        }
    } catch (const Error&) {
        return 0;
    }
    return 0;
}
