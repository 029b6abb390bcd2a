#include "sidecar/broker/distribution_settings.hpp"

#include "sidecar/base/environment.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/broker/shell_variables.hpp"

#include <cctype>
#include <sstream>
#include <vector>

namespace hot_backup {
namespace {

// The flags of `erl`. The first occurrence of a setting has precedence.
class ErlangFlags {
public:
    explicit ErlangFlags(const std::string& text) {
        parse(text);
        for (const auto& file : std::vector(values_["-args_file"])) {
            std::istringstream lines(read_optional_file(file).value_or(""));
            for (std::string line; std::getline(lines, line);) {
                parse(line.substr(0, line.find('#')));
            }
        }
    }

    std::string value(const std::string& flag) const {
        const auto found = values_.find(flag);
        return found == values_.end() || found->second.empty() ? "" : found->second.front();
    }

    // For a flag that takes keys and values in turn.
    std::map<std::string, std::string> pairs(const std::string& flag) const {
        std::map<std::string, std::string> settings;
        if (const auto found = values_.find(flag); found != values_.end()) {
            for (std::size_t n = 0; n + 1 < found->second.size(); n += 2) {
                settings.emplace(found->second[n], found->second[n + 1]);
            }
        }
        return settings;
    }

private:
    void parse(const std::string& text) {
        std::string word;
        char open_quote = 0;
        for (const char letter : text + ' ') {
            if (open_quote == 0 && std::isspace(static_cast<unsigned char>(letter)) != 0) {
                add_word(word);
                word.clear();
            } else if (open_quote == 0 && (letter == '"' || letter == '\'')) {
                open_quote = letter;
            } else if (letter == open_quote) {
                open_quote = 0;
            } else {
                word += letter;
            }
        }
    }

    void add_word(const std::string& word) {
        if (word.starts_with('-') || word.starts_with('+')) {
            flag_ = word;
        } else if (!word.empty() && word != "\\") {
            values_[flag_].push_back(word);
        }
    }

    std::string flag_;
    std::map<std::string, std::vector<std::string>> values_;
};

}  // namespace

DistributionSettings distribution_settings(std::string_view script) {
    auto in_script = shell_variables(script);
    const auto values_of = [&](std::initializer_list<const char*> names) {
        std::string text;
        for (const char* name : names) {
            text += environment_value(name).value_or("") + ' ' + in_script[name] + ' ';
        }
        return text;
    };
    const auto ctl_text = values_of(
        {"ERL_AFLAGS", "RABBITMQ_CTL_ERL_ARGS", "CTL_ERL_ARGS", "ERL_FLAGS", "ERL_ZFLAGS"});
    const auto server_text =
        values_of({"RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "SERVER_ADDITIONAL_ERL_ARGS",
                   "RABBITMQ_SERVER_ERL_ARGS", "SERVER_ERL_ARGS", "RABBITMQ_SERVER_START_ARGS",
                   "SERVER_START_ARGS"});
    const ErlangFlags ctl(ctl_text);
    const ErlangFlags combined(ctl_text + server_text);

    const auto protocol = combined.value("-proto_dist");
    // The certificate of one must not be paired with the key of the other.
    const auto& tls_source =
        ctl.value("-ssl_dist_optfile").empty() && ctl.value("-ssl_dist_opt").empty() ? combined
                                                                                     : ctl;
    const std::string inetrc(trimmed(combined.pairs("-kernel")["inetrc"], "\\\"'"));
    return {.ipv6 = protocol.starts_with("inet6_"),
            .tls = protocol.ends_with("_tls"),
            .tls_file = tls_source.value("-ssl_dist_optfile"),
            .tls_flags = tls_source.pairs("-ssl_dist_opt"),
            .inetrc = inetrc.empty()
                          ? environment_value("ERL_INETRC").value_or(in_script["ERL_INETRC"])
                          : inetrc,
            .cookie = combined.value("-setcookie")};
}

}  // namespace hot_backup
