# Tests of sidecar/engine.
add_library(engine_test_support STATIC plugin_double.cpp)
target_link_libraries(engine_test_support PUBLIC hot_backup_engine test_harness)

add_hot_backup_test(engine.backup
    LABEL unit
    SOURCES affected_queues_test.cpp backup_test.cpp image_test.cpp named_files_test.cpp prompt_wakeup_test.cpp self_check_test.cpp
    LIBRARIES engine_test_support repository_test_support snapshot_builder)
set_tests_properties(engine.backup PROPERTIES COST ${cost_of_minutes})
add_hot_backup_test(engine.neighbours LABEL unit SOURCES neighbours_test.cpp LIBRARIES engine_test_support)
