# The ordinary broker (site.hpp): what users get from the README's commands. Each kind of accident is a suite.
add_library(ordinary_site STATIC application.cpp history.cpp ledger.cpp nodes.cpp services.cpp shared_site.cpp site.cpp ../s3/stand_in.cpp)
target_link_libraries(ordinary_site PUBLIC test_tools schedule_support)
set_source_files_properties(shared_site.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

add_hot_backup_test(ordinary.ledger LABEL unit SOURCES ledger_test.cpp ledger.cpp)

# HOT_BACKUP_TEST_ACCIDENTS: the number of purges and deletions in each case of undo_test.cpp.
add_hot_backup_test(ordinary.undo LABEL integration PROGRAM default TIMEOUT 3600 SOURCES undo_test.cpp LIBRARIES ordinary_site)

# RabbitMQ 4.3 and the cluster run the cases in turns: see in_turn() in site.hpp.
add_hot_backup_test(ordinary.undo.4.3
    LABEL integration
    TIMEOUT 3600
    WITHOUT other_turn
    SOURCES incident.cpp healthy_test.cpp undo_test.cpp delayed_retry_test.cpp
    LIBRARIES ordinary_site)
only_on_4_3(ordinary.undo.4.3)
# It varies the storage, the encryption and the volume of traffic together with the release.
set_property(TEST ordinary.undo.4.3 APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_BUCKET=1 HOT_BACKUP_TEST_EXCEED_SPOOL=1)

add_hot_backup_test(ordinary.undo_cluster
    LABEL integration
    TIMEOUT 3600
    WITHOUT other_turn
    SOURCES healthy_test.cpp undo_test.cpp accident_table_test.cpp)

add_hot_backup_test(ordinary.undo_table LABEL integration TIMEOUT 3600 SOURCES healthy_test.cpp accident_table_test.cpp)

add_hot_backup_test(ordinary.total_loss LABEL integration TIMEOUT 3600 SOURCES copy_snapshot.cpp replacement.cpp total_loss_test.cpp)
set_property(TEST ordinary.undo_cluster ordinary.total_loss APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CLUSTER=1)
# These count backups, or need a long time between two.
set_property(TEST ordinary.undo.4.3 ordinary.undo_cluster ordinary.undo_table ordinary.total_loss APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_HOURLY=1)

add_hot_backup_test(ordinary.continuous LABEL integration TIMEOUT 3600 SOURCES continuous_test.cpp)
add_hot_backup_test(ordinary.continuous_cluster LABEL integration TIMEOUT 3600 WITHOUT other_turn SOURCES continuous_test.cpp undo_test.cpp)
set_property(TEST ordinary.continuous_cluster APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CLUSTER=1)

add_hot_backup_test(ordinary.commands LABEL integration TIMEOUT 3600 SOURCES commands_test.cpp)
set_property(TEST ordinary.commands APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_CLUSTER=1 HOT_BACKUP_TEST_BUCKET=1)

# See machine_faults.hpp. The copy of the program is beside the original, and so finds the sandbox's library.
add_library(machine_faults MODULE EXCLUDE_FROM_ALL machine_faults.cpp)
target_link_libraries(machine_faults PRIVATE hot_backup_flags)
target_link_options(machine_faults PRIVATE -static-libgcc -static-libstdc++)
get_target_property(program_objects rabbitmq-hot-backup SOURCES)
add_executable(rabbitmq-hot-backup-with-faults EXCLUDE_FROM_ALL machine_faults.cpp ${program_objects})
target_link_libraries(rabbitmq-hot-backup-with-faults PRIVATE hot_backup_transfer)
set_target_properties(rabbitmq-hot-backup-with-faults PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/sidecar)

# A node and a cluster take turns. The soak has 50 seeds.
add_hot_backup_test(ordinary.stated_loss
    LABEL integration
    PROGRAM stated_loss
    TIMEOUT 3600
    WITHOUT other_turn
    SOURCES copy_snapshot.cpp plain_client.cpp troubled_site.cpp stated_loss_test.cpp
    LIBRARIES ordinary_site)
add_dependencies(ordinary_stated_loss machine_faults rabbitmq-hot-backup-with-faults)
suites_need(root ordinary.stated_loss)
