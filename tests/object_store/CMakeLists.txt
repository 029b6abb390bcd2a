# Tests of sidecar/object_store. None may ask a service that hands out credentials, but a stand-in on loopback: tests/object_store/variables.hpp.
add_hot_backup_test(object_store.parts
    LABEL unit
    SOURCES place_test.cpp signature_test.cpp xml_test.cpp
    LIBRARIES hot_backup_object_storage)
add_hot_backup_test(object_store.faults
    LABEL unit
    SOURCES credentials_test.cpp faults_test.cpp stand_in.cpp
    LIBRARIES hot_backup_object_storage Threads::Threads)
add_hot_backup_test(object_store.server
    LABEL server
    SOURCES server_test.cpp stand_in.cpp
    LIBRARIES hot_backup_object_storage)
set_tests_properties(object_store.server PROPERTIES SKIP_REGULAR_EXPRESSION "skipped: ")
