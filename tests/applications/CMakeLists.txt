# Real frameworks with delayed tasks, after each kind of recovery.
add_hot_backup_test(applications.delays
    LABEL integration
    TIMEOUT 600
    SOURCES delays_test.cpp
    LIBRARIES test_tools)
