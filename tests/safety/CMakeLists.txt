# The rules that keep stored backups safe (docs/deletion.md), across create, copy, verify and prune.
add_hot_backup_test(safety.rules
    LABEL unit
    SOURCES rules_test.cpp site.cpp source_node.cpp
    LIBRARIES hot_backup_backup storage_test_support snapshot_builder)
