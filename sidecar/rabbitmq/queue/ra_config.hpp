// Ra's `config` file: a term as text, as io:format("~p.") writes it, in Latin-1.
#pragma once

#include <string>
#include <string_view>

namespace hot_backup {

// Returns the term in the external format. Throws UnsupportedQueue if the text is no such term.
std::string parse_ra_config(std::string_view text);

}  // namespace hot_backup
