# Tests of sidecar/backup and sidecar/broker.
add_library(backup_test_support STATIC plugin_double.cpp)
target_link_libraries(backup_test_support PUBLIC hot_backup_backup test_harness)

add_hot_backup_test(backup.backup
    LABEL unit
    SOURCES affected_queues_test.cpp backup_test.cpp census_test.cpp disk_guard_test.cpp image_test.cpp pause_policy_test.cpp metadata_parcel_test.cpp named_files_test.cpp configuration_secrets_test.cpp prompt_wakeup_test.cpp compatibility_check_test.cpp transient_file_test.cpp
    LIBRARIES backup_test_support repository_test_support snapshot_builder)
