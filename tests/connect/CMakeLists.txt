# The command line connects wherever rabbitmqctl does, and on any host.
find_package(CLI11 REQUIRED)
find_package(OpenSSL REQUIRED)

add_hot_backup_test(connect.tls LABEL integration SOURCES tls_test.cpp outcomes.cpp)
add_hot_backup_test(connect.host_names LABEL integration SOURCES host_names_test.cpp outcomes.cpp private_machine.cpp)
suites_need(root connect.host_names)

if(HOT_BACKUP_STATIC)
    add_hot_backup_test(connect.host_modules
        LABEL integration
        SOURCES host_modules_test.cpp private_machine.cpp
        LIBRARIES hot_backup_cli CLI11::CLI11)
    suites_need(root connect.host_modules)

    # One source, linked as the program is, and without that for the control.
    foreach(name module_user module_user_control)
        add_executable(${name} module_user.cpp)
        target_link_libraries(${name} PRIVATE hot_backup_flags OpenSSL::Crypto)
        add_dependencies(connect_integration ${name})
    endforeach()
    target_link_libraries(module_user PRIVATE erlang_port)
endif()
