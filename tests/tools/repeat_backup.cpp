#include "tests/tools/repeat_backup.hpp"

#include "sidecar/base/checksum.hpp"
#include "sidecar/base/json.hpp"
#include "sidecar/base/timestamp.hpp"
#include "sidecar/repository/format/identifier.hpp"
#include "tests/harness/temp_dir.hpp"

#include <set>
#include <sstream>

namespace tools {
namespace {

using namespace hot_backup;

Timestamp move_back(OrderedJson& time, std::chrono::seconds age) {
    const auto earlier = parse_timestamp(time.get<std::string>()).value() - age;
    time = to_text(earlier);
    return earlier;
}

}  // namespace

void repeat_oldest_backup(const std::filesystem::path& repository, std::size_t count,
                          std::chrono::seconds interval) {
    const auto directory = repository / "manifests";
    const std::set<std::filesystem::path> manifests(std::filesystem::directory_iterator(directory),
                                                    {});
    const std::string oldest = manifests.begin()->stem();
    std::istringstream original(harness::read_file(*manifests.begin()));
    std::string header;
    std::string line;
    std::getline(original, header);
    std::getline(original, line);
    auto second_line = OrderedJson::parse(line);
    auto& summary = second_line.at("summary");
    summary["packs"] = OrderedJson::array();
    std::string files;
    while (std::getline(original, line) && !line.starts_with(R"({"xxh3_128")")) {
        files += line + '\n';
    }
    for (std::size_t made = 0; made < count; ++made) {
        const auto id = next_backup_id(move_back(summary.at("started"), interval), "");
        move_back(summary.at("instant"), interval);
        move_back(summary.at("finished"), interval);
        auto text = header + '\n' + to_line(second_line) + '\n' + files;
        text.replace(header.find(oldest), oldest.size(), id);
        const auto seal = OrderedJson{{"xxh3_128", checksum(text).hex()}};
        harness::write_file(directory / (id + ".manifest"), text + to_line(seal) + '\n');
    }
}

}  // namespace tools
