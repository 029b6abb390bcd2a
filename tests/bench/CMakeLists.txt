# Benchmarks are a program of their own, not tests: they take minutes and want the machine for themselves.
find_package(CLI11 2.1 REQUIRED)

add_library(bench_support STATIC delaying_proxy.cpp load.cpp memory_watch.cpp publisher.cpp steps.cpp)
target_link_libraries(bench_support PUBLIC test_tools)
optimize(bench_support)

add_executable(bench
    backups.cpp
    changes.cpp
    cluster.cpp
    commands.cpp
    continuous.cpp
    copies.cpp
    dead_letters.cpp
    encryption.cpp
    everything.cpp
    flush.cpp
    full.cpp
    increments.cpp
    indexes.cpp
    latency.cpp
    message_log.cpp
    metadata.cpp
    page.cpp
    pause.cpp
    plan.cpp
    readers.cpp
    replicas.cpp
    replayed_backups.cpp
    standby.cpp
    start.cpp
    store.cpp
    transfer.cpp
    undo.cpp
    undo_day.cpp
    undo_log.cpp
    main.cpp)
target_link_libraries(bench
    PRIVATE bench_support backup_test_support ordinary_site repository_test_support retry_loop transfer_support CLI11::CLI11)
set_target_properties(bench PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 0)
add_dependencies(bench rabbitmq-hot-backup hot_backup_plugin)

# So that CI notices when they no longer compile.
add_watched_test(bench.help script 60 $<TARGET_FILE:bench> full --help)
