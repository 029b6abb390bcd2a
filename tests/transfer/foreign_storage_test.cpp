#include "sidecar/contents/foreign_storage.hpp"

#include <catch2/catch.hpp>

namespace foreign_storage_cases {

using namespace hot_backup;

TEST_CASE("only unknown files among those of queues cause a warning") {
    std::vector<FileEntry> files;
    const auto add = [&](std::initializer_list<const char*> paths) {
        for (const char* path : paths) {
            files.emplace_back().path = path;
            files.back().kind = "data";
        }
    };
    add({"data/plugin.db", "data/msg_stores/vhosts/V/.vhost", "data/quorum/rabbit@a/UID/config",
         "data/msg_stores/vhosts/V/msg_store_transient/0.sqs", "quorum_wal/README"});
    CHECK_FALSE(unknown_files_warning(files));
    add({"stream/s/0.new", "data/quorum/rabbit@a/1.wal2", "data/msg_stores/vhosts/V/queues/Q/x"});
    CHECK_THAT(unknown_files_warning(files).value(),
               Catch::Contains("stream/s/0.new (and 2 more)"));
}

TEST_CASE("the plugin for tiered streams causes a warning") {
    Summary summary;
    summary.plugins = {{"rabbitmq_stream", "4.2.5"}};
    CHECK_FALSE(tiered_streams_warning(summary));
    summary.plugins.push_back({"rabbitmq_stream_s3", "1"});
    CHECK(tiered_streams_warning(summary));
}

}  // namespace foreign_storage_cases
