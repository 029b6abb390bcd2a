# Tests of sidecar/base.
foreach(name IN ITEMS big_endian byte_scan crypto json_value rabbitmq_version subprocess text timestamp)
    add_hot_backup_test(base.${name} LABEL unit SOURCES ${name}_test.cpp LIBRARIES hot_backup_base)
endforeach()
add_fuzzer(fuzz_json_value hot_backup_base)
