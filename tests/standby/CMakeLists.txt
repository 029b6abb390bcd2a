add_hot_backup_test(standby.plan LABEL unit
    SOURCES definition_plan_test.cpp
    LIBRARIES hot_backup_standby snapshot_builder)
