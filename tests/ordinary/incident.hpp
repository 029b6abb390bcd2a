// One accident on the shared site: its victims, and the operator who recovers from it.
// Its functions assert, so they run on the test's thread.
#pragma once

#include "tests/ordinary/site.hpp"

namespace ordinary {

class Incident {
public:
    Incident();
    Incident(const Incident&) = delete;
    Incident& operator=(const Incident&) = delete;
    ~Incident();

    Site& site() { return site_; }
    // Where the accident happens. The operator uses any node.
    const harness::Broker& node() const { return node_; }

    // A new application, whose queue has confirmed a backlog.
    Application& deploy(Profile profile, Pace pace, std::size_t backlog = 60);
    // The last backup before the accident.
    void back_up();
    // Deploys and backs up. Then more messages arrive, and a slow consumer processes some.
    Application& deploy_busy(Profile profile, Pace pace = Pace::slow);
    // The option for the time since that backup, with a leading space.
    std::string since() const { return " --since " + since_; }

    // Runs `rabbitmq-hot-backup ARGUMENTS`, requires the exit status, and returns all output.
    std::string type(const std::string& arguments, int status = 0);
    // Runs the first command with `word` that has a line of its own in `output`. It must succeed.
    void paste(const std::string& output, const std::string& word = "rabbitmq-hot-backup");
    // The discrepancies in the ledgers of the victims, whose routing it also tests.
    std::string audit();

private:
    std::string run(const std::string& line, int status);

    Site& site_;
    const harness::Broker& node_;
    const harness::Broker& terminal_;
    std::vector<Application*> victims_;
    std::string since_;
};

}  // namespace ordinary
