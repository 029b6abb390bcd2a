// Cookie candidates: the Erlang cookies that rabbitmqctl may be using on this machine.
//
// Which one it takes depends on the installation: the packages' wrapper runs it as the user
// rabbitmq, so it never sees a cookie that another Erlang program has left in root's home.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace hot_backup {

// Distinct cookies, the most likely one first. The cookie of `file` or of RABBITMQ_ERLANG_COOKIE is
// the only candidate. Throws as erlang::find_cookie() does if there is none.
std::vector<std::string> cookie_candidates(const std::optional<std::string>& file);

}  // namespace hot_backup
