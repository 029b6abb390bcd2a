# The controller's logic, without a broker: on a scripted node, and on a simulated cluster.
foreach(suite rounds timetable copies notices hook)
    add_hot_backup_test(controller.${suite}
        LABEL unit
        SOURCES ${suite}_test.cpp scripted_node.cpp
        LIBRARIES hot_backup_controller)
endforeach()
add_hot_backup_test(controller.month
    LABEL unit
    SOURCES month_test.cpp simulated_cluster.cpp scripted_node.cpp
    LIBRARIES hot_backup_controller)
add_hot_backup_test(controller.catalogue
    LABEL unit
    SOURCES catalogue_test.cpp
    LIBRARIES hot_backup_cli)
# As for hot_backup_controller.
target_compile_options(controller_unit PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-subobject-linkage>)
