// The unprocessed messages of all queues of the site, by the clients' ledgers.
#pragma once

#include "tests/ordinary/site.hpp"

namespace ordinary {

using Holdings = std::map<std::string, Fingerprints>;  // by VHOST/QUEUE

// `messages` is Application::outstanding or Application::settled_backlog.
inline Holdings holdings_of(Site& site, Fingerprints (Application::*messages)()) {
    Holdings all{{"//events", site.services().unread_events()}};
    for (auto* application : site.applications()) {
        all[application->address()] = (application->*messages)();
    }
    return all;
}

}  // namespace ordinary
