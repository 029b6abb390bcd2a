#include "sidecar/broker/inetrc.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/broker/conf_file.hpp"
#include "sidecar/rabbitmq/erlang_text.hpp"

#include <algorithm>
#include <charconv>
#include <sstream>

namespace hot_backup {
namespace {

// One term, such as {host, {10,0,0,1}, ["a"]}.
struct InetrcEntry {
    std::string skeleton;  // without white space and strings: {host,{10,0,0,1},[]}
    std::vector<std::string> strings;
};

std::vector<InetrcEntry> inetrc_entries(std::string_view text) {
    std::vector<InetrcEntry> entries(1);
    try {
        for (const auto& part : parts_of_erlang_text(text)) {
            if (part.string) {
                entries.back().strings.push_back(*part.string);
            } else if (part.text == ".") {
                entries.emplace_back();
            } else {
                entries.back().skeleton += part.text;
            }
        }
    } catch (const Error&) {
        return {};
    }
    return entries;
}

// From "10,0,0,1" or "16#fd00,0,0,0,0,0,0,1".
std::string address_of_tuple(const std::string& elements) {
    const bool ipv6 = std::ranges::count(elements, ',') > 3;
    std::istringstream numbers(elements);
    std::ostringstream address;
    const char* separator = "";
    for (std::string number; std::getline(numbers, number, ','); separator = ipv6 ? ":" : ".") {
        const bool is_hex = number.starts_with("16#");
        unsigned value = 0;
        std::from_chars(number.data() + (is_hex ? 3 : 0), number.data() + number.size(), value,
                        is_hex ? 16 : 10);
        address << separator << (ipv6 ? std::hex : std::dec) << value;
    }
    return address.str();
}

void add_hosts_file(const std::string& file, erlang::HostLookup& lookup) {
    std::istringstream lines(read_optional_file(file).value_or(""));
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line.substr(0, line.find('#')));
        std::string address;
        words >> address;
        for (std::string name; words >> name;) {
            lookup.hosts[to_ascii_lower(name)].push_back(address);
        }
    }
}

}  // namespace

erlang::HostLookup parse_inetrc(std::string_view text) {
    constexpr std::string_view host_prefix = "{host,{";
    erlang::HostLookup lookup;
    for (const auto& [skeleton, strings] : inetrc_entries(text)) {
        if (skeleton.starts_with(host_prefix)) {
            const auto elements = skeleton.substr(0, skeleton.find('}')).substr(host_prefix.size());
            for (const auto& name : strings) {
                lookup.hosts[to_ascii_lower(name)].push_back(address_of_tuple(elements));
            }
        } else if (!strings.empty() &&
                   (skeleton == "{hosts_file,}" || skeleton == "{file,hosts,}")) {
            add_hosts_file(strings.front(), lookup);
        } else if (skeleton.starts_with("{lookup,")) {
            lookup.hosts_first = skeleton.starts_with("{lookup,[file");
        }
    }
    return lookup;
}

}  // namespace hot_backup
