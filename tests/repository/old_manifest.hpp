// Writes manifests as the first releases did: version 1, of a part 2, with a line for each file.
#pragma once

#include "sidecar/repository/format/manifest.hpp"

namespace repository_test {

class OldManifestWriter {
public:
    OldManifestWriter(hot_backup::OpenFile& file, std::string_view backup_id,
                      const hot_backup::Summary& summary)
        : text_(file) {
        hot_backup::OrderedJson first{{"format", "rabbitmq-hot-backup manifest"},
                                      {"version", summary.part ? 2 : 1},
                                      {"backup", backup_id}};
        if (summary.part) {
            first["cluster_backup"] = summary.part->cluster_backup;
        }
        text_.write_line(hot_backup::to_line(first));
        text_.write_line("{\"summary\":" + summary_text(summary) + '}');
    }

    // In order of path.
    void write_file(const hot_backup::FileEntry& entry) { text_.write_line(file_line(entry)); }
    hot_backup::Digest finish() { return text_.seal(); }

private:
    hot_backup::ChecksummedTextWriter text_;
};

}  // namespace repository_test
