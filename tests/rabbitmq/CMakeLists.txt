# Tests of sidecar/rabbitmq.
foreach(name IN ITEMS compressed_batches file_rules khepri_members stored_form stream_offsets)
    add_hot_backup_test(rabbitmq.${name} LABEL unit SOURCES ${name}_test.cpp LIBRARIES hot_backup_rabbitmq)
endforeach()

add_hot_backup_test(rabbitmq.queues LABEL unit SOURCES classic_queue_test.cpp quorum_queue_test.cpp stream_queue_test.cpp LIBRARIES hot_backup_queue_files)

file(GLOB salvage_tests CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} salvage/*_test.cpp)
add_hot_backup_test(rabbitmq.salvage LABEL unit SOURCES ${salvage_tests} LIBRARIES hot_backup_salvage)

set(readers sidecar/rabbitmq/queue)
file(GLOB classic_sources RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/sidecar/rabbitmq/*/classic_*.cpp)
add_fuzzer(fuzz_classic_queue ${classic_sources} ${readers}/data_directory.cpp ${readers}/known_files.cpp sidecar/rabbitmq/salvage/repaired_directory.cpp
    ${readers}/transient_export.cpp sidecar/rabbitmq/zlib_checksums.cpp sidecar/rabbitmq/stored_messages.cpp)
add_fuzzer(fuzz_stream_queue ${readers}/batch_codecs.cpp ${readers}/stream_chunk.cpp ${readers}/stream_queue.cpp
    ${readers}/data_directory.cpp ${readers}/known_files.cpp sidecar/rabbitmq/zlib_checksums.cpp sidecar/rabbitmq/stream_files.cpp
    ${readers}/stream_tracking.cpp sidecar/rabbitmq/salvage/queue_names.cpp sidecar/rabbitmq/salvage/repaired_directory.cpp
    sidecar/rabbitmq/salvage/stream_check.cpp sidecar/rabbitmq/salvage/stream_names.cpp sidecar/rabbitmq/salvage/stream_scan.cpp)
file(GLOB raft_check_sources RELATIVE ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/sidecar/rabbitmq/salvage/*.cpp)
list(FILTER raft_check_sources INCLUDE REGEX "/(ra_|raft_|quorum_|khepri_|repaired_)[a-z_]*[.]cpp$")
add_fuzzer(fuzz_quorum_queue ${raft_check_sources} sidecar/rabbitmq/message/retained_store.cpp
    ${readers}/data_directory.cpp ${readers}/known_files.cpp ${readers}/fifo_commands.cpp ${readers}/fifo_dispatch.cpp
    ${readers}/fifo_failures.cpp ${readers}/fifo_terms.cpp ${readers}/quorum_queue.cpp ${readers}/ra_config.cpp ${readers}/ra_log.cpp
    sidecar/rabbitmq/zlib_checksums.cpp sidecar/rabbitmq/erlang_text.cpp)
if(HOT_BACKUP_FUZZ)
    target_link_libraries(fuzz_quorum_queue PRIVATE erlang_port hot_backup_base ${ZLIB_LIBRARY})
    target_link_libraries(fuzz_classic_queue PRIVATE hot_backup_rabbitmq ${ZLIB_LIBRARY})
    # The reader and the salvage check each have a SegmentScan.
    set_target_properties(fuzz_stream_queue PROPERTIES UNITY_BUILD OFF)
    target_link_libraries(fuzz_stream_queue PRIVATE hot_backup_base ${LZ4_LIBRARY} ${SNAPPY_LIBRARY} ${ZLIB_LIBRARY} ${ZSTD_LIBRARY})
endif()

file(GLOB stored_form_sources RELATIVE ${PROJECT_SOURCE_DIR}
    ${PROJECT_SOURCE_DIR}/sidecar/rabbitmq/message/*.cpp
    ${PROJECT_SOURCE_DIR}/erlang_port/external*.cpp ${PROJECT_SOURCE_DIR}/erlang_port/term*.cpp)
list(FILTER stored_form_sources EXCLUDE REGEX message_identity)
add_fuzzer(fuzz_stored_form ${stored_form_sources} sidecar/base/text.cpp)
