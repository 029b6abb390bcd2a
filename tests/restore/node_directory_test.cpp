// What the feature flags of a stopped node say about its release and its metadata store.
#include "sidecar/restore/node_directory.hpp"
#include "sidecar/rabbitmq/feature_flags.hpp"
#include "tests/harness/temp_dir.hpp"

#include <catch2/catch.hpp>

#include <fstream>

namespace node_directory_cases {

using namespace hot_backup;

const std::string flags_of_3_13 =
    "[classic_mirrored_queue_version,\n feature_flags_v2,\n message_containers,\n"
    " message_containers_deaths_v2,\n quorum_queue,\n restart_streams,\n stream_queue].\n";

std::string flags_of_4_2(const std::string& more = {}) {
    return "[feature_flags_v2,\n khepri_db,\n message_containers,\n quorum_queue,\n"
           " 'rabbitmq_4.0.0',\n 'rabbitmq_4.1.0',\n 'rabbitmq_4.2.0',\n " +
           more + "restart_streams].\n";
}

NodeDirectory khepri_node_with(const std::string& flags) {
    const harness::TempDir files;
    std::filesystem::create_directories(files / "rabbit@a/coordination");
    std::ofstream(files / "rabbit@a-feature_flags") << flags;
    return find_node_directory(files / "rabbit@a", {});
}

TEST_CASE("the feature flags tell the series, also of a release that is newer than supported") {
    CHECK(khepri_node_with(flags_of_3_13).series == RabbitmqVersion{3, 13, 0});
    CHECK_FALSE(khepri_node_with(flags_of_3_13).khepri);
    CHECK(khepri_node_with(flags_of_4_2()).series == RabbitmqVersion{4, 2, 0});
    CHECK_FALSE(khepri_node_with(flags_of_4_2("'rabbitmq_4.3.0',")).is_newer_than_supported());
    CHECK_FALSE(khepri_node_with("[].\n").is_newer_than_supported());
    for (const auto& [more, series] : std::vector<std::pair<std::string, RabbitmqVersion>>{
             {"'rabbitmq_4.3.0','rabbitmq_4.4.0',", {4, 4, 0}},
             {"'rabbitmq_4.10.0','rabbitmq_4.9.0',", {4, 10, 0}},
             {"'rabbitmq_5.0.1',", {5, 0, 0}}}) {
        CAPTURE(more);
        const auto node = khepri_node_with(flags_of_4_2(more));
        CHECK(node.series == series);
        CHECK(node.is_newer_than_supported());
    }
}

TEST_CASE("a damaged feature flags file counts as lost") {
    const auto flags = flags_of_4_2();
    const auto changed = [&](const std::string& from, const std::string& to) {
        return std::string(flags).replace(flags.find(from), from.size(), to);
    };
    for (const auto& damaged : {std::string(), std::string(flags.size(), '\0'), flags.substr(0, 30),
                                flags.substr(0, flags.find("4.1.0")), changed("khepri", "kHEPri"),
                                changed("4.2.0", "4.3.0"), changed("4.2.0", "4.x.0")}) {
        CAPTURE(damaged);
        const auto node = khepri_node_with(damaged);
        CHECK_FALSE(node.feature_flags);
        CHECK_FALSE(node.series);
        CHECK(node.khepri);
    }
}

TEST_CASE("no flipped bit in the feature flags gives another store or supported series") {
    for (const auto& text : {flags_of_3_13, flags_of_4_2()}) {
        const auto intact = parse_feature_flags(text).value();
        for (std::size_t bit = 0; bit < text.size() * 8; ++bit) {
            auto damaged = text;
            damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
            if (const auto flags = parse_feature_flags(damaged)) {
                CAPTURE(damaged);
                CHECK(flags->khepri == intact.khepri);
                CHECK((flags->series == intact.series || flags->series > RabbitmqVersion{4, 3, 0}));
            }
        }
    }
}

}  // namespace node_directory_cases
