// Members cut equal data into equal chunks, wherever their files begin and however they read them.
#include "sidecar/capture/file_copy.hpp"

#include <catch2/catch.hpp>

#include <random>
#include <set>

namespace replica_chunks_cases {
using namespace hot_backup;
namespace {

constexpr std::size_t mebibyte = std::size_t{1} << 20;

std::string entries(std::size_t entry_size) {
    std::mt19937_64 random(entry_size);
    std::string bytes;
    while (bytes.size() < 12 * mebibyte) {
        bytes += "$usr" + std::to_string(random()) +
                 std::string(entry_size, static_cast<char>('a' + random() % 26));
    }
    return bytes;
}

std::vector<std::string> chunks_of(ReplicaKind kind, std::string_view file, std::size_t block) {
    std::vector<std::string> all;
    CopyContext context;
    context.block_size = block;
    context.store_chunks = [&](std::span<const std::string_view> chunks, bool) {
        all.insert(all.end(), chunks.begin(), chunks.end());
        return std::vector<Extent>(chunks.size());
    };
    ReadPlan plan;
    plan.size = file.size();
    plan.block = block;
    plan.replica = kind;
    const auto copy = store_contents(context, {}, plan, nullptr, [&](auto offset, auto size) {
        return file.substr(offset, size);
    });
    REQUIRE(copy->extents.size() == all.size());
    for (const auto& chunk : all) {
        REQUIRE((!chunk.empty() && chunk.size() <= longest_chunk && file.starts_with(chunk)));
        file.remove_prefix(chunk.size());
    }
    REQUIRE(file.empty());
    return all;
}

std::size_t unshared(const std::vector<std::string>& first,
                     const std::vector<std::string>& second) {
    const std::set<std::string_view> known(first.begin(), first.end());
    std::size_t bytes = 0;
    for (const auto& chunk : second) {
        bytes += known.contains(chunk) ? 0 : chunk.size();
    }
    return bytes;
}

}  // namespace

TEST_CASE("the chunks of a replica do not depend on the size of the reads") {
    const auto kind =
        GENERATE(ReplicaKind::stream, ReplicaKind::raft_entries, ReplicaKind::raft_wal);
    const auto file = entries(GENERATE(1000U, 300'000U, 5'000'000U));
    const auto whole = chunks_of(kind, file, file.size());
    for (const auto block : {4 * mebibyte, mebibyte, std::size_t{100'003}}) {
        CHECK((chunks_of(kind, file, block) == whole));
    }
}

TEST_CASE("a member whose file begins or ends elsewhere shares all but the edges") {
    const auto file = entries(1000);
    const std::string_view view = file;
    CHECK(unshared(chunks_of(ReplicaKind::raft_entries, view, mebibyte),
                   chunks_of(ReplicaKind::raft_entries, view.substr(1'234'567, 9 * mebibyte),
                             mebibyte)) < mebibyte);
    CHECK(unshared(chunks_of(ReplicaKind::stream, view.substr(0, 500'000), mebibyte),
                   chunks_of(ReplicaKind::stream, view.substr(0, 503'000), mebibyte)) < 32'768);
}

}  // namespace replica_chunks_cases
