# Tests of sidecar/restore. Most use backups of a node that never was; the target is always a real file system.
add_library(restore_test_support STATIC node_backup.cpp)
target_link_libraries(restore_test_support
    PUBLIC hot_backup_backup test_harness repository_test_support)
add_library(message_store_double STATIC EXCLUDE_FROM_ALL message_store_double.cpp)
target_link_libraries(message_store_double PUBLIC hot_backup_flags)
optimize(message_store_double)

add_hot_backup_test(restore.restore
    LABEL unit
    SOURCES
        cut_off_test.cpp
        container_test.cpp
        message_store_holes_test.cpp
        message_store_repair_test.cpp
        new_host_test.cpp
        node_directory_test.cpp
        queue_index_repair_test.cpp
        relocation_test.cpp
        releases_test.cpp
        restore_test.cpp
        salvage_test.cpp
        separate_disks_test.cpp
        stray_binding_repair_test.cpp
        stream_repair_test.cpp
        sync_test.cpp
    LIBRARIES restore_test_support message_store_double)
add_dependencies(restore_unit rabbitmq-hot-backup)

add_hot_backup_test(restore.neighbours LABEL unit SOURCES distribution_test.cpp neighbours_test.cpp tls_settings_test.cpp LIBRARIES hot_backup_backup)

add_hot_backup_test(restore.recovery_plan LABEL unit SOURCES fenced_backups_test.cpp recovery_plan_test.cpp LIBRARIES hot_backup_transfer)

add_fuzzer(fuzz_classic_recovery hot_backup_backup)
add_fuzzer(fuzz_node_configuration hot_backup_backup)

add_hot_backup_test(restore.broker
    LABEL integration
    TIMEOUT 900
    SOURCES broker_test.cpp index_flush_test.cpp own_configuration_test.cpp stray_binding_test.cpp stream_hole_test.cpp
    LIBRARIES integration_support)
# Queue indexes of version 1 and stray bindings.
also_on_debian(restore.broker)

# What a restored node needs besides its files.
add_hot_backup_test(restore.beside_cluster
    LABEL integration
    TIMEOUT 900
    SOURCES beside_cluster_test.cpp lost_nodes_test.cpp needed_files_test.cpp odd_configuration_test.cpp
    LIBRARIES integration_support)
add_hot_backup_test(restore.first_start
    LABEL integration
    TIMEOUT 900
    SOURCES first_start_test.cpp
    LIBRARIES test_harness)
add_hot_backup_test(restore.fence
    LABEL integration
    TIMEOUT 900
    SOURCES fence_test.cpp
    LIBRARIES integration_support)

add_watched_test(restore.other_host integration 600
    sh ${CMAKE_CURRENT_SOURCE_DIR}/other_host.sh ${CMAKE_BINARY_DIR})
only_on_debian(restore.other_host)
suites_need(sudo restore.other_host)
