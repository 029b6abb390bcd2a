// Azure writes: puts a blob at once, or as blocks that a block list commits.
//
// Azure has no upload ID: all writers of one name share its uncommitted blocks, and a commit
// discards the rest. So each upload has block IDs of its own. The loser of a race fails, and no
// blob mixes the blocks of two. Azure discards blocks that are not committed within a week.
#pragma once

#include "sidecar/storage/azure/azure_client.hpp"

#include <mutex>
#include <set>
#include <string>

namespace hot_backup {

class AzureUpload : public Upload {
public:
    AzureUpload(AzureClient& client, std::string key);

    void put_part(std::size_t index, std::string_view bytes) override;
    void complete() override;

private:
    std::string block_id(std::size_t index) const;

    AzureClient& client_;
    const std::string key_;
    const std::string id_;
    std::mutex mutex_;
    std::set<std::size_t> blocks_;  // under mutex_
};

// As ObjectStore::put().
void put_blob(AzureClient& client, const std::string& key, std::string_view bytes);

}  // namespace hot_backup
