# Tests of sidecar/storage/azure and sidecar/storage/google, in what is specific to these providers. Every token service is a
# stand-in on loopback: tests/harness/cloud_variables.hpp.
add_hot_backup_test(clouds.stand_ins
    LABEL unit
    SOURCES azure_test.cpp google_test.cpp managed_identity_test.cpp outage_test.cpp ../s3/stand_in.cpp
    LIBRARIES hot_backup_object_storage Threads::Threads)
add_hot_backup_test(clouds.azurite
    LABEL server
    SOURCES azurite_test.cpp ../s3/stand_in.cpp
    LIBRARIES test_azure_server)
add_hot_backup_test(clouds.schedule
    LABEL integration
    SOURCES schedule_test.cpp
    LIBRARIES schedule_support test_azure_server)
add_fuzzer(fuzz_cloud_settings hot_backup_object_storage)
