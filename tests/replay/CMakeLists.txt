# Cases run in the order in which their files first appear here. Undo comes first, before any fault has left a gap in the log.
add_hot_backup_test(replay.undo
    LABEL integration
    TIMEOUT 3600
    SOURCES ledger.cpp logged_queue.cpp site.cpp undo_test.cpp undo_accident_test.cpp undo_ledger_test.cpp undo_discard_test.cpp
    LIBRARIES schedule_support transfer_support)
# The message log against the clients' ledger. The soak plays ten rounds of the restarts and kills.
add_hot_backup_test(replay.node
    LABEL integration
    TIMEOUT 3600
    SOURCES ledger_test.cpp limits_test.cpp traffic_test.cpp selection_test.cpp faults_test.cpp result_test.cpp)
# It repeats the cases of replay.node in turns: see on_cluster_in_turn() in site.hpp.
add_hot_backup_test(replay.cluster
    LABEL integration
    TIMEOUT 3600
    WITHOUT single_node
    SOURCES undo_ledger_test.cpp undo_discard_test.cpp traffic_test.cpp selection_test.cpp faults_test.cpp failover_test.cpp
        node_down_test.cpp)
set_property(TEST replay.cluster APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CLUSTER=1)
