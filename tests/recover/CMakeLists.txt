# `recover` and the recovery file: sidecar/recover, and the successions that a repository records.
add_hot_backup_test(recover.rules
    LABEL unit
    SOURCES ageing_test.cpp file_test.cpp locks_test.cpp seeded_test.cpp settings_test.cpp source_test.cpp ../cli/samples.cpp
    LIBRARIES hot_backup_cli snapshot_builder repository_test_support)
add_fuzzer(fuzz_recovery_file hot_backup_backup)

add_hot_backup_test(recover.losses
    LABEL integration
    TIMEOUT 2400
    SOURCES losses_test.cpp ../ordinary/ledger.cpp
    LIBRARIES test_tools)
add_hot_backup_test(recover.command LABEL integration TIMEOUT 2400 SOURCES command_test.cpp)
add_hot_backup_test(recover.cluster LABEL integration TIMEOUT 2400 SOURCES cluster_test.cpp)
add_hot_backup_test(recover.seeds LABEL integration TIMEOUT 1200 SOURCES seeds_test.cpp)
also_on_debian(recover.seeds)
