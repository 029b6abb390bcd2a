# Tests of sidecar/rabbitmq.
foreach(name IN ITEMS compressed_batches file_rules khepri_members stream_offsets)
    add_hot_backup_test(rabbitmq.${name} LABEL unit SOURCES ${name}_test.cpp LIBRARIES hot_backup_rabbitmq)
endforeach()
