// The part of site.hpp that needs Catch2, which the benchmarks do not link.
#include "sidecar/base/environment.hpp"
#include "tests/harness/rotation.hpp"
#include "tests/harness/skip.hpp"
#include "tests/harness/soak.hpp"
#include "tests/ordinary/site.hpp"

namespace ordinary {

Site& shared_site() {
    harness::skip_without_undo_log();
    const auto is_set = [](const char* name) {
        return hot_backup::environment_value(name).has_value();
    };
    const bool has_bucket = is_set("HOT_BACKUP_TEST_BUCKET");
    if (has_bucket) {
        harness::S3Server::skip_unless_installed(harness::S3Product::minio);
    }
    static Site site(
        {.nodes = is_set("HOT_BACKUP_TEST_CLUSTER") ? 3U : 1U,
         .copies = has_bucket ? Copies::in_encrypted_bucket : Copies::in_directory,
         .schedule = is_set("HOT_BACKUP_TEST_HOURLY") ? Schedule::hourly : Schedule::continuous,
         .publishing_interval = std::chrono::milliseconds(harness::is_soak() ? 200 : 400)});
    return site;
}

const char* in_turn(std::size_t index, std::size_t period) {
    return harness::has_turn(index, period) ? "" : "[other_turn]";
}

}  // namespace ordinary
