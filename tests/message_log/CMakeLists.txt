# Tests of sidecar/message_log.
add_hot_backup_test(message_log.slices LABEL unit SOURCES tap_slicer_test.cpp wal_slicer_test.cpp LIBRARIES hot_backup_capture)

add_fuzzer(fuzz_message_log hot_backup_capture)
