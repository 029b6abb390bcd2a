# Scripts that follow the manual.
add_hot_backup_test(compatibility.manual
    LABEL integration
    TIMEOUT 1800
    SOURCES manual_test.cpp
    LIBRARIES integration_support)

# tests/matrix/compare.sh runs it, after it has built the previous release.
add_executable(compatibility.transcript transcript.cpp)
target_link_libraries(compatibility.transcript PRIVATE hot_backup_flags test_main ordinary_site)
add_dependencies(compatibility.transcript rabbitmq-hot-backup hot_backup_plugin)
