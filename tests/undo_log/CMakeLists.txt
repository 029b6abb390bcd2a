# Tests of sidecar/undo_log and of its capture. tests/ordinary has the undo log under real traffic.
add_hot_backup_test(undo_log.spool
    LABEL unit
    SOURCES classic_spool_test.cpp quorum_sweep_test.cpp raft_outline_test.cpp stored_discards_test.cpp
        witnesses_test.cpp
    LIBRARIES hot_backup_capture)
add_hot_backup_test(undo_log.node LABEL integration TIMEOUT 1200 SOURCES logged_node_test.cpp)
add_hot_backup_test(undo_log.data_files LABEL integration TIMEOUT 900 SOURCES data_files_test.cpp)
add_hot_backup_test(undo_log.this_node LABEL integration SOURCES this_node_test.cpp)

add_fuzzer(fuzz_undo_log hot_backup_capture)
