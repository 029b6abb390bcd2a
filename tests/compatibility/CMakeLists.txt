# Scripts that were written for released versions.
add_hot_backup_test(compatibility.manuals
    LABEL integration
    TIMEOUT 1200
    SOURCES manuals_test.cpp
    LIBRARIES integration_support)
suites_cover("^tests/compatibility/.*txt$" compatibility.manuals)
