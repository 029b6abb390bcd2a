# Tests of sidecar/repository.
add_library(repository_test_support STATIC
    cluster_sample.cpp
    faulty_file_system.cpp
    memory_file_system.cpp
    sample.cpp)
target_link_libraries(repository_test_support PUBLIC hot_backup_repository)
optimize(repository_test_support)

foreach(name IN ITEMS
        archive basics cluster cluster_manifest codec crypto damage disk_full earlier encryption fault file_system format lease lock manifest message_log annotations repository retention store upgrade)
    add_hot_backup_test(repository.${name}
        LABEL unit
        SOURCES ${name}_test.cpp
        LIBRARIES repository_test_support Threads::Threads)
endforeach()
foreach(name IN ITEMS chain copy encrypted_file memory power_cut)
    add_hot_backup_test(repository.${name}
        LABEL unit
        OPTIMIZED
        SOURCES ${name}_test.cpp
        LIBRARIES repository_test_support Threads::Threads)
endforeach()

# The same promises of encrypted repositories. What is tagged as plain looks at bytes on the disk, or is finer than a block.
foreach(name IN ITEMS chain cluster copy earlier annotations power_cut upgrade)
    unset(optimized)
    if(name STREQUAL power_cut)
        set(optimized OPTIMIZED)
    endif()
    add_hot_backup_test(repository.encrypted_${name}
        LABEL unit
        ${optimized}
        SOURCES ${name}_test.cpp encrypted_by_default.cpp
        WITHOUT plain)
    set_tests_properties(repository.encrypted_${name} PROPERTIES ENVIRONMENT HOT_BACKUP_TEST_ENCRYPTED=1)
endforeach()
add_fuzzer(fuzz_backup_listing hot_backup_capture)
