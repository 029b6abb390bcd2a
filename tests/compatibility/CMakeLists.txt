# Scripts that were written for released versions: one suite for each release.
add_hot_backup_test(compatibility.manual_1_0_0
    LABEL integration
    TIMEOUT 1800
    WITHOUT additions
    SOURCES manuals_test.cpp
    LIBRARIES integration_support)
suites_cover("^tests/compatibility/1.0.0.txt$" compatibility.manual_1_0_0)

foreach(version 1.1.0 1.2.0 1.3.0 1.4.0)
    string(REPLACE . _ manual manual_${version})
    add_watched_test(compatibility.${manual} integration 1200
        $<TARGET_FILE:compatibility_integration> --durations yes --warn ${no_matching_case} "[${manual}]")
    suite_sources(compatibility.${manual} manuals_test.cpp)
    suites_cover("^tests/compatibility/${version}.txt$" compatibility.${manual})
endforeach()

# tests/matrix/compare.sh runs it, after it has built the previous release.
add_executable(compatibility.transcript transcript.cpp)
target_link_libraries(compatibility.transcript PRIVATE hot_backup_flags test_main ordinary_site)
add_dependencies(compatibility.transcript rabbitmq-hot-backup hot_backup_plugin)
