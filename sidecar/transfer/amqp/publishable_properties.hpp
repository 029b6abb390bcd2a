// Publishable properties: renames the fields that a broker would act on in a republished message.
#pragma once

#include <functional>
#include <string>

namespace hot_backup {

// The headers CC and BCC would route copies to other queues: they become x-original-CC and
// x-original-BCC. A user_id that the broker does not accept from this login becomes the header
// x-original-user-id. Returns whether anything was changed.
bool make_publishable(std::string& properties,
                      const std::function<bool(const std::string& user_id)>& is_accepted);

}  // namespace hot_backup
