# The twin test (twins.hpp): one script on a broker after the README's setup, and on one that never had the plugin.
add_hot_backup_test(twin.short
    LABEL integration
    TIMEOUT 1200
    SOURCES observations.cpp player.cpp procedures.cpp script.cpp site.cpp twins.cpp short_test.cpp
    LIBRARIES test_tools)

add_hot_backup_test(twin.long LABEL integration TIMEOUT 2400 TIMED SOURCES long_test.cpp)
repeat_suite(twin.long twin.long.4.3)
only_on_4_3(twin.long.4.3)
repeat_suite(twin.long twin.long.mnesia)
set_property(TEST twin.long.mnesia APPEND PROPERTY ENVIRONMENT HOT_BACKUP_TEST_METADATA=mnesia)
