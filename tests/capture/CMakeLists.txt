# Tests of sidecar/capture.
add_library(mutator_parts STATIC
    mutator/classic.cpp
    mutator/control.cpp
    mutator/disk.cpp
    mutator/others.cpp
    mutator/raft.cpp)
target_link_libraries(mutator_parts PUBLIC hot_backup_flags Threads::Threads)
optimize(mutator_parts)

add_executable(capture_mutator mutator/main.cpp)
target_link_libraries(capture_mutator PRIVATE mutator_parts)

add_library(capture_test_support STATIC
    campaign.cpp
    chain.cpp
    flood.cpp
    image.cpp
    mutator_process.cpp
    raft_entries.cpp
    scenario.cpp
    user_namespace.cpp)
target_link_libraries(capture_test_support
    PUBLIC hot_backup_capture mutator_parts test_harness repository_test_support)
optimize(capture_test_support)
add_dependencies(capture_test_support capture_mutator)

foreach(name IN ITEMS earlier_files live_copy live_copy_errors raft_log)
    add_hot_backup_test(capture.${name}
        LABEL unit
        SOURCES ${name}_test.cpp
        LIBRARIES capture_test_support)
endforeach()
add_hot_backup_test(capture.live_copy_events LABEL unit TIMED SOURCES live_copy_events_test.cpp)
add_hot_backup_test(capture.live_copy_limits
    LABEL unit
    TIMED
    OPTIMIZED
    SOURCES live_copy_limits_test.cpp
    LIBRARIES capture_test_support)
# On a busy machine these two take their time, and with HOT_BACKUP_SOAK=1 the mutator takes a quarter of an hour or more.
add_hot_backup_test(capture.mutator
    LABEL unit
    OPTIMIZED
    PROGRAM campaigns
    TIMEOUT 3600
    SOURCES mutator_test.cpp
    LIBRARIES capture_test_support)
add_hot_backup_test(capture.interleavings
    LABEL unit
    TIMEOUT 900
    SOURCES interleavings.cpp interleavings_test.cpp interleavings_rules_test.cpp
    LIBRARIES capture_test_support)
add_hot_backup_test(capture.replica_chunks LABEL unit SOURCES replica_chunks_test.cpp)
