# When compiler warnings are errors. Other compilers and libraries have other warnings, which must
# not stop a user's build. So the presets select CI: only the compilers that CI uses, on its system.
set(HOT_BACKUP_WERROR OFF CACHE STRING "Treat compiler warnings as errors: ON, OFF or CI")

# werror_option(VARIABLE COMPILER VERSION): sets the variable to -Werror, or to nothing.
function(werror_option variable compiler version)
    set(ci_compilers "debian 12 GNU 16" "debian 12 Erlang 25")
    set(is_error ${HOT_BACKUP_WERROR})
    if(HOT_BACKUP_WERROR STREQUAL "CI")
        cmake_host_system_information(RESULT system QUERY DISTRIB_ID DISTRIB_VERSION_ID)
        string(REGEX MATCH "^[0-9]+" major "${version}")
        string(JOIN " " this_compiler ${system} ${compiler} ${major})
        if(NOT this_compiler IN_LIST ci_compilers)
            set(is_error OFF)
        endif()
    endif()
    set(${variable} "" PARENT_SCOPE)
    if(is_error)
        set(${variable} -Werror PARENT_SCOPE)
    endif()
endfunction()
