# Tests of sidecar/storage/s3. None may ask a service that hands out credentials, but a stand-in on loopback: tests/s3/variables.hpp.
add_hot_backup_test(s3.parts
    LABEL unit
    SOURCES place_test.cpp signature_test.cpp xml_test.cpp
    LIBRARIES hot_backup_object_storage)
add_hot_backup_test(s3.faults
    LABEL unit
    SOURCES credentials_test.cpp faults_test.cpp head_test.cpp proof_test.cpp stand_in.cpp
    LIBRARIES hot_backup_object_storage Threads::Threads)
add_hot_backup_test(s3.server
    LABEL server
    SOURCES server_test.cpp stand_in.cpp
    LIBRARIES hot_backup_object_storage)
add_fuzzer(fuzz_xml hot_backup_object_storage)
