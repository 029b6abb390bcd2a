# The RPM package: the files of the Debian package, and its maintainer scripts with rpm's arguments translated to dpkg's.

# rpm_scriptlet(VARIABLE SCRIPT PROLOGUE): rpm passes the number of versions that will be installed when it has finished.
function(rpm_scriptlet variable script prologue)
    file(READ ${scripts}/${script} text)
    string(REPLACE "#!/bin/sh" "${prologue}" text "${text}")
    string(REPLACE "%" "%%" text "${text}")
    file(WRITE ${scripts}/${script}.rpm "${text}")
    set(${variable} ${scripts}/${script}.rpm PARENT_SCOPE)
endfunction()
rpm_scriptlet(CPACK_RPM_PRE_INSTALL_SCRIPT_FILE preinst "")
rpm_scriptlet(CPACK_RPM_POST_INSTALL_SCRIPT_FILE postinst [[if [ "$1" -eq 1 ]; then set -- configure; else set -- configure upgrade; fi]])
rpm_scriptlet(CPACK_RPM_PRE_UNINSTALL_SCRIPT_FILE prerm [[if [ "$1" -eq 0 ]; then set -- remove; else set -- upgrade; fi]])

set(CPACK_RPM_FILE_NAME RPM-DEFAULT)
set(CPACK_RPM_PACKAGE_LICENSE MPL-2.0)
set(CPACK_RPM_PACKAGE_GROUP Applications/Archiving)
set(CPACK_RPM_PACKAGE_DESCRIPTION "${CPACK_PACKAGE_DESCRIPTION}")
set(CPACK_RPM_PACKAGE_RELOCATABLE OFF)
set(CPACK_PACKAGE_RELOCATABLE OFF)
# The program is static. The scripts need RabbitMQ's user and its tools.
set(CPACK_RPM_PACKAGE_AUTOREQPROV no)
set(CPACK_RPM_PACKAGE_REQUIRES "rabbitmq-server, tzdata")
set(CPACK_RPM_PACKAGE_REQUIRES_POST "rabbitmq-server, findutils")
set(CPACK_RPM_PACKAGE_REQUIRES_PREUN "rabbitmq-server, findutils")
# The files are stripped already, and may be for another architecture.
set(CPACK_RPM_SPEC_MORE_DEFINE "%define __spec_install_post /bin/true\n%define _build_id_links none")
# Directories that other packages own.
set(CPACK_RPM_EXCLUDE_FROM_AUTO_FILELIST_ADDITION
    /usr/lib/rabbitmq /usr/lib/rabbitmq/plugins /usr/share/man /usr/share/man/man1 /usr/lib/systemd /usr/lib/systemd/system
    /usr/share/bash-completion /usr/share/bash-completion/completions
    /usr/share/fish /usr/share/fish/vendor_completions.d /usr/share/zsh /usr/share/zsh/site-functions)
