// libFuzzer: the entries of the history cache. The input is a catalogue, a line feed and a listing.
#include "sidecar/contents/history/backup_listing.hpp"

#include <cstdlib>

using namespace hot_backup;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view input(reinterpret_cast<const char*>(data), size);
    const auto end = input.find('\n');
    const auto catalogue = QueueCatalogue::parse(input.substr(0, end));
    const auto listing = BackupListing::decode(input.substr(end + 1), [&](const std::string&) {
        return catalogue ? std::make_shared<const QueueCatalogue>(*catalogue) : nullptr;
    });
    if (listing) {
        for (std::size_t position = 0; position < listing->depths.size(); ++position) {
            listing->queue(position);
        }
        if (!input.ends_with(listing->encode().substr(catalogue->id().size())) ||
            QueueCatalogue::parse(catalogue->text()).value().id() != catalogue->id()) {
            std::abort();
        }
    }
    return 0;
}
