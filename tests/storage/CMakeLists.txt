# Tests of sidecar/storage.
add_library(storage_test_support STATIC memory_store.cpp)
target_link_libraries(storage_test_support PUBLIC repository_test_support)

add_hot_backup_test(storage.objects
    LABEL unit
    OPTIMIZED
    SOURCES store_lock_test.cpp file_system_test.cpp repair_test.cpp object_lock_test.cpp repository_test.cpp
        object_cache_test.cpp shared_lock_test.cpp shared_destination_test.cpp
        destination_lease_test.cpp
    LIBRARIES storage_test_support Threads::Threads)

add_hot_backup_test(storage.encrypted_shared_lock
    LABEL unit
    OPTIMIZED
    SOURCES shared_lock_test.cpp ../repository/encrypted_by_default.cpp)
set_tests_properties(storage.encrypted_shared_lock PROPERTIES ENVIRONMENT HOT_BACKUP_TEST_ENCRYPTED=1)

add_hot_backup_test(storage.s3
    LABEL integration
    TIMEOUT 900
    SOURCES s3_test.cpp company_test.cpp
    LIBRARIES schedule_support)

add_hot_backup_test(storage.server
    LABEL server
    SOURCES server_test.cpp
    LIBRARIES storage_test_support)
target_link_options(storage_server PRIVATE LINKER:--wrap=_ZNSt6chrono3_V212system_clock3nowEv)
