# A realistic topology and traffic, as a library for tests and benchmarks and as a program for scripts.
find_package(CLI11 2.1 REQUIRED)

add_library(test_tools STATIC document.cpp image.cpp ra_log.cpp stream_log.cpp topology.cpp traffic.cpp)
target_link_libraries(test_tools PUBLIC test_harness hot_backup_backup Threads::Threads)
optimize(test_tools)

add_executable(throwaway_broker throwaway_broker.cpp)
target_link_libraries(throwaway_broker PRIVATE test_tools CLI11::CLI11)
add_dependencies(throwaway_broker rabbitmq-hot-backup hot_backup_plugin)

add_hot_backup_test(tools.topology LABEL integration SOURCES tools_test.cpp LIBRARIES test_tools)
add_hot_backup_test(tools.image LABEL unit SOURCES ra_log_test.cpp image_test.cpp LIBRARIES test_tools)
add_watched_test(tools.changed script 300 sh ${CMAKE_CURRENT_SOURCE_DIR}/changed.sh ${CMAKE_BINARY_DIR})
add_watched_test(tools.layers script 60 sh ${CMAKE_CURRENT_SOURCE_DIR}/layers.sh)
add_custom_target(tools.layers)  # tests/run.sh builds the target of a suite; this one needs nothing
add_watched_test(tools.manual script 60 sh ${CMAKE_CURRENT_SOURCE_DIR}/manual.sh)
add_custom_target(tools.manual)

add_executable(summary_sample summary_sample.cpp)
target_link_libraries(summary_sample PRIVATE test_main)
add_watched_test(tools.summary script 300 sh ${CMAKE_CURRENT_SOURCE_DIR}/summary.sh $<TARGET_FILE:summary_sample>)
