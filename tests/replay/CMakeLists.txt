# The message log against the clients' ledger. HOT_BACKUP_SOAK=1: ten rounds of the restarts and kills.
add_hot_backup_test(replay.node
    LABEL integration
    TIMEOUT 3600
    SOURCES ledger.cpp logged_queue.cpp site.cpp ledger_test.cpp limits_test.cpp traffic_test.cpp selection_test.cpp faults_test.cpp
        result_test.cpp
    LIBRARIES schedule_support transfer_support)
# On three nodes, the selection and the faults that replay.node covers run only in the soak.
set(cluster_sources traffic_test.cpp failover_test.cpp node_down_test.cpp)
if("$ENV{HOT_BACKUP_SOAK}")
    list(APPEND cluster_sources selection_test.cpp faults_test.cpp)
endif()
add_hot_backup_test(replay.cluster LABEL integration TIMEOUT 3600 WITHOUT single_node SOURCES ${cluster_sources})
add_hot_backup_test(replay.undo LABEL integration TIMEOUT 3600 SOURCES undo_test.cpp undo_accident_test.cpp undo_ledger_test.cpp undo_discard_test.cpp)
add_hot_backup_test(replay.undo_cluster LABEL integration TIMEOUT 3600 SOURCES undo_ledger_test.cpp undo_discard_test.cpp)
set_property(TEST replay.cluster replay.undo_cluster APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CLUSTER=1)
