# A realistic topology and traffic, as a library for tests and benchmarks and as a program for scripts.
find_package(CLI11 2.1 REQUIRED)

add_library(test_tools STATIC document.cpp image.cpp ra_log.cpp repeat_backup.cpp stream_log.cpp topology.cpp traffic.cpp)
target_link_libraries(test_tools PUBLIC test_harness hot_backup_backup Threads::Threads)
optimize(test_tools)

add_executable(throwaway_broker throwaway_broker.cpp)
target_link_libraries(throwaway_broker PRIVATE test_tools CLI11::CLI11)
add_dependencies(throwaway_broker rabbitmq-hot-backup hot_backup_plugin)

add_executable(repeat_backup repeat_backup_main.cpp)
target_link_libraries(repeat_backup PRIVATE test_tools)

add_hot_backup_test(tools.topology LABEL integration SOURCES tools_test.cpp LIBRARIES test_tools)
add_hot_backup_test(tools.image LABEL unit SOURCES ra_log_test.cpp image_test.cpp LIBRARIES test_tools)
add_watched_test(tools.layers script 60 sh ${CMAKE_CURRENT_SOURCE_DIR}/layers.sh)
add_watched_test(tools.manual script 180 sh ${CMAKE_CURRENT_SOURCE_DIR}/manual.sh)

if(HOT_BACKUP_STATIC)
    add_executable(threads threads_main.cpp)
    target_link_libraries(threads PRIVATE hot_backup_flags)
    add_watched_test(tools.static_programs script 300
        sh ${CMAKE_CURRENT_SOURCE_DIR}/static_programs.sh ${PROJECT_BINARY_DIR} $<TARGET_FILE:threads> ${CMAKE_CXX_COMPILER})
endif()
