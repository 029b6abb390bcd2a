# The ordinary broker (site.hpp): what users get from the README's commands. Each kind of accident is a suite.
add_library(ordinary_site STATIC application.cpp history.cpp ledger.cpp nodes.cpp services.cpp site.cpp ../s3/stand_in.cpp)
target_link_libraries(ordinary_site PUBLIC test_tools)

add_hot_backup_test(ordinary.ledger LABEL unit SOURCES ledger_test.cpp ledger.cpp)

# HOT_BACKUP_TEST_ACCIDENTS: the number of purges and deletions.
add_hot_backup_test(ordinary.undo
    LABEL integration
    TIMEOUT 3600
    SOURCES incident.cpp healthy_test.cpp undo_test.cpp accident_table_test.cpp
    LIBRARIES ordinary_site)
add_hot_backup_test(ordinary.undo.4.3 LABEL integration TIMEOUT 3600 SOURCES healthy_test.cpp undo_test.cpp delayed_retry_test.cpp)
only_on_4_3(ordinary.undo.4.3)
# On three nodes, the table of accidents runs only with `tests/run.sh --soak`, which configures the build.
set(cluster_sources healthy_test.cpp undo_test.cpp)
if("$ENV{HOT_BACKUP_SOAK}")
    list(APPEND cluster_sources accident_table_test.cpp)
endif()
# The last case loses a node. It checks 100 moments with --soak, and otherwise five.
list(APPEND cluster_sources copy_snapshot.cpp replacement.cpp total_loss_test.cpp)
add_hot_backup_test(ordinary.undo_cluster LABEL integration TIMEOUT 5400 SOURCES ${cluster_sources})
set_property(TEST ordinary.undo_cluster APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CLUSTER=1)
