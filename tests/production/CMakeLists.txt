# The promises of docs/reference/production.md, on real brokers.
add_library(retry_loop STATIC retry_loop.cpp)
target_link_libraries(retry_loop PUBLIC test_harness)

foreach(name dead_letters disk resources upgrade)
    add_hot_backup_test(production.${name}
        LABEL integration
        TIMEOUT 1800
        SOURCES ${name}_test.cpp
        LIBRARIES integration_support retry_loop)
endforeach()
add_hot_backup_test(production.internals
    LABEL integration
    TIMEOUT 1800
    SOURCES internals_test.cpp changed_internals_test.cpp
    LIBRARIES standby_support)
foreach(name growth memory)
    add_hot_backup_test(production.${name}
        LABEL integration
        TIMEOUT 3600
        SOURCES ${name}_test.cpp reading_scene.cpp)
endforeach()
suites_need(root production.disk production.upgrade)
