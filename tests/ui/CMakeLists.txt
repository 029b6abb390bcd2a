# The management page in a headless Chromium, driven by Playwright, against real brokers.
#
# Without Chromium they are skipped, which the summary says. Without Node.js or npm they fail, unless -DHOT_BACKUP_UI_TESTS=OFF.
option(HOT_BACKUP_UI_TESTS "Test the management page in a browser" ON)
if(NOT HOT_BACKUP_UI_TESTS)
    return()
endif()

find_program(NODE_EXECUTABLE node)
find_program(NPM_EXECUTABLE npm)
# The shell is Chromium without its windows and toolbars. With it these suites take two thirds of the time.
find_program(CHROMIUM_EXECUTABLE NAMES chromium-headless-shell chromium google-chrome chromium-browser)

# Exactly the versions of the lock file.
configure_file(package.json package.json COPYONLY)
configure_file(package-lock.json package-lock.json COPYONLY)
add_watched_test(ui.packages ui 300
    sh ${CMAKE_CURRENT_SOURCE_DIR}/packages.sh "${NODE_EXECUTABLE}" "${NPM_EXECUTABLE}")
set_tests_properties(ui.packages PROPERTIES
    WORKING_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR} FIXTURES_SETUP ui_packages)

set(launcher_of_screenshots unshare --mount sh ${CMAKE_CURRENT_SOURCE_DIR}/with_offsite_disk.sh)
# Without root's privileges, but with access to the build.
set(launcher_of_outage unshare --user --map-user=1000 --map-group=1000)
foreach(name compiler page messages history undo timeline settings setup copies cluster trouble
        administrators outage strict screenshots)
    add_watched_test(ui.${name} ui 1200
        ${CMAKE_COMMAND} -E env
            NODE_PATH=${CMAKE_CURRENT_BINARY_DIR}/node_modules
            HOT_BACKUP_CHROMIUM=${CHROMIUM_EXECUTABLE}
            HOT_BACKUP_THROWAWAY_BROKER=$<TARGET_FILE:throwaway_broker>
            HOT_BACKUP_REPEAT_BACKUP=$<TARGET_FILE:repeat_backup>
            ${launcher_of_${name}}
            ${NODE_EXECUTABLE} --test --test-reporter=tap ${CMAKE_CURRENT_SOURCE_DIR}/${name}.test.js)
    set_tests_properties(ui.${name} PROPERTIES FIXTURES_REQUIRED ui_packages)
    if(NOT CHROMIUM_EXECUTABLE AND NOT name STREQUAL compiler)
        set_property(TEST ui.${name} APPEND PROPERTY ENVIRONMENT "HOT_BACKUP_TEST_SKIP=Chromium is not installed")
    endif()
endforeach()
suites_need(root ui.screenshots ui.outage)
# RabbitMQ's own pages work under this policy from 4.3.4 on. The suite precompiles those of 3.10 (stock_templates.js).
only_on_debian(ui.strict)
