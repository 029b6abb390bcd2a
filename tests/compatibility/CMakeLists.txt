# Scripts that were written for released versions: one suite for each release.
add_hot_backup_test(compatibility.manual_1_0_0
    LABEL integration
    TIMEOUT 1800
    WITHOUT additions
    SOURCES manuals_test.cpp
    LIBRARIES integration_support)
suites_cover("^tests/compatibility/1.0.0.txt$" compatibility.manual_1_0_0)

add_watched_test(compatibility.manual_1_1_0 integration 1200
    $<TARGET_FILE:compatibility_integration> --durations yes --warn ${no_matching_case} "[manual_1_1_0]")
suite_sources(compatibility.manual_1_1_0 manuals_test.cpp)
suites_cover("^tests/compatibility/1.1.0.txt$" compatibility.manual_1_1_0)
