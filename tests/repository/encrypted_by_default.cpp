// With HOT_BACKUP_TEST_ENCRYPTED in the environment, each repository of a test is an encrypted
// one: what is promised of plain ones holds for these, too.
#include "sidecar/repository/encryption/key_source.hpp"
#include "tests/harness/temp_dir.hpp"

#include <cstdlib>
#include <memory>

namespace {

class DefaultKey {
public:
    DefaultKey() {
        hot_backup::make_key_file(place_ / "key", hot_backup::Secret::random());
        hot_backup::keys_at_hand().key_file = place_ / "key";
    }

private:
    harness::TempDir place_;
};

const auto default_key =
    std::getenv("HOT_BACKUP_TEST_ENCRYPTED") != nullptr ? std::make_unique<DefaultKey>() : nullptr;

}  // namespace
