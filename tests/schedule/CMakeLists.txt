# What the plugin does by itself, on real brokers: settings, schedule, retention, hooks, metrics.
add_library(schedule_support STATIC runs.cpp)
target_link_libraries(schedule_support PUBLIC integration_support)

function(add_schedule_test name)
    add_hot_backup_test(schedule.${name}
        LABEL integration
        TIMEOUT 1200
        SOURCES ${ARGN}
        LIBRARIES schedule_support)
endfunction()

add_schedule_test(settings settings_test.cpp)
add_schedule_test(runs runs_test.cpp)
add_schedule_test(controller controller_test.cpp LIBRARIES test_tools)
add_schedule_test(copies copies_test.cpp destination_test.cpp)
add_schedule_test(continuous continuous_test.cpp ../s3/stand_in.cpp)
add_schedule_test(continuous_bucket continuous_bucket_test.cpp)
add_schedule_test(identity identity_test.cpp)
add_schedule_test(timelines timelines_test.cpp)
add_schedule_test(standby standby_test.cpp)
add_schedule_test(notices notices_test.cpp)
add_schedule_test(protection protection_test.cpp ../s3/stand_in.cpp)
add_schedule_test(setup setup_test.cpp brief_output_test.cpp)
add_schedule_test(local_settings local_settings_test.cpp ../s3/stand_in.cpp)
add_schedule_test(tutorial tutorial_test.cpp reader.cpp ../s3/stand_in.cpp PROGRAM guides)
add_schedule_test(staging staging_test.cpp reader.cpp ../s3/stand_in.cpp PROGRAM guides)
add_schedule_test(new_rabbitmq new_rabbitmq_test.cpp reader.cpp PROGRAM guides)
add_schedule_test(ageing ageing_test.cpp ../s3/stand_in.cpp)
add_schedule_test(shares shares_test.cpp)
add_schedule_test(sabotage sabotage_test.cpp)
add_schedule_test(full_bucket full_bucket_test.cpp)
add_schedule_test(assessment assessment_test.cpp)
add_schedule_test(cluster cluster_test.cpp)
add_schedule_test(releases releases_test.cpp)
also_on_debian(schedule.releases)
add_schedule_test(metrics metrics_test.cpp exposition.cpp)
add_watched_test(schedule.alerts integration 120 sh ${CMAKE_CURRENT_SOURCE_DIR}/alerts.sh)
# tests/matrix/upgrade.sh runs it, after it has built a released version.
add_executable(schedule.upgrade upgrade_test.cpp)
target_link_libraries(schedule.upgrade PRIVATE hot_backup_flags test_main schedule_support test_tools)
add_dependencies(schedule.upgrade rabbitmq-hot-backup hot_backup_plugin)
add_hot_backup_test(schedule.sharing LABEL integration TIMEOUT 900 SOURCES sharing_test.cpp LIBRARIES schedule_support)
