// Disasters, and the operator's recovery from each with the commands of docs/restore.md.
//
// Each starts on three healthy nodes. Afterwards the ledgers must hold, every queue must accept
// messages, backups, copies and retention must continue, and the last backup from before the
// disaster must still exist.
#pragma once

#include "tests/gameday/backups.hpp"
#include "tests/gameday/clients.hpp"

namespace gameday {

class GameDay {
public:
    GameDay(Storage storage, LostMachines lost_machines) : site_(storage, lost_machines) {}

    void purge_queues();
    void partition_network();
    void lose_one_node();
    void lose_whole_cluster();
    void roll_back();
    // All disks are lost, and the machines of `lost` for good.
    void lose_most_of_cluster(const Nodes& lost);

    // Two machines lose power, and return after the third has continued alone.
    void return_of_lost_nodes();
    // Only the off-site copies and their key are left. The new cluster gets the queues, or the
    // nodes' files.
    void lose_everything(bool restores_nodes);

    // Follows each disaster.
    void play_second_act();
    void await_schedule() { await_backup_by_clock(site_); }

private:
    Backup begin(Location location = Location::repository);
    void await_traffic(bool replicated_only = false);
    void replace_node(Node node = node_c);
    void restore_into_new_cluster(const Backup& backup);
    void restore_cluster(const Backup& backup);
    void expect_state_of(const Backup& backup);
    void restore_lost_queue(Client& client, const Backup& backup);
    void audit();

    Site site_;
    std::list<Client> clients_ = make_clients(site_);
};

}  // namespace gameday
