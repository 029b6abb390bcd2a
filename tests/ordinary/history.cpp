#include "tests/ordinary/history.hpp"

#include <ctime>
#include <iomanip>
#include <sstream>

namespace ordinary {

void History::add(const std::string& step, const std::string& queue) {
    std::timespec now{};
    std::timespec_get(&now, TIME_UTC);
    std::tm parts{};
    gmtime_r(&now.tv_sec, &parts);
    std::ostringstream line;
    line << "  " << std::put_time(&parts, "%T.") << std::setfill('0') << std::setw(3)
         << now.tv_nsec / 1'000'000 << ' ' << step << '\n';
    entries_.push_back({queue, line.str()});
}

std::string History::of(const std::string& queue) const {
    std::string text;
    for (const auto& entry : entries_) {
        if (entry.queue.empty() || entry.queue == queue) {
            text += entry.line;
        }
    }
    return text;
}

}  // namespace ordinary
