# Tests of sidecar/rabbitmq.
foreach(name IN ITEMS compressed_batches file_rules khepri_members queue_type stored_form stream_offsets)
    add_hot_backup_test(rabbitmq.${name} LABEL unit SOURCES ${name}_test.cpp LIBRARIES hot_backup_rabbitmq)
endforeach()

add_hot_backup_test(rabbitmq.queues LABEL unit SOURCES classic_queue_test.cpp quorum_queue_test.cpp stream_queue_test.cpp
    log_follower_test.cpp wal_scan_test.cpp LIBRARIES hot_backup_rabbitmq)

file(GLOB salvage_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} salvage/*_test.cpp)
add_hot_backup_test(rabbitmq.salvage LABEL unit SOURCES ${salvage_tests} LIBRARIES hot_backup_salvage)

add_fuzzer(fuzz_classic_queue hot_backup_salvage)
add_fuzzer(fuzz_quorum_queue hot_backup_salvage)
add_fuzzer(fuzz_stream_queue hot_backup_salvage)
add_fuzzer(fuzz_wal_index hot_backup_rabbitmq)
add_fuzzer(fuzz_stored_form hot_backup_rabbitmq)
