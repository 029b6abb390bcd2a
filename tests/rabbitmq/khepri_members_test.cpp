// Files of real nodes: restore.beside_cluster.
#include "sidecar/rabbitmq/khepri_members.hpp"

#include <catch2/catch.hpp>

namespace khepri_members_cases {

namespace {

std::string server(const std::string& name, const std::string& node) {
    const auto atom = [](const std::string& text) {
        return "w" + std::string(1, static_cast<char>(text.size())) + text;
    };
    return "h\x02" + atom(name) + atom(node);
}

}  // namespace

TEST_CASE("the members of the metadata store are found wherever a piece ends") {
    const std::string long_name = "b@" + std::string(200, 'h');
    const std::string cut_off = server("rabbitmq_metadata", "d@host");
    const std::string file =
        std::string(500, '\0') + server("rabbitmq_metadata", "a@host") +
        server("rabbit_stream_coordinator", "c@host") + server("rabbitmq_metadata", "undefined") +
        server("rabbitmq_metadata", long_name) + cut_off.substr(0, cut_off.size() - 1);
    for (std::size_t size = 1; size <= file.size(); ++size) {
        hot_backup::KhepriMemberScanner scanner;
        for (std::size_t at = 0; at < file.size(); at += size) {
            scanner.scan(std::string_view(file).substr(at, size));
        }
        REQUIRE(scanner.nodes() == std::set<std::string>{"a@host", long_name});
    }
}

}  // namespace khepri_members_cases
