#!/bin/sh
# Prints the address of a Debian mirror: DEBIAN_MIRROR, or else the one in this machine's apt sources.
set -eu

# apt replaces the variable. It knows a source's label only after `apt-get update`.
# shellcheck disable=SC2016
mirror=${DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
case $mirror in
    # Debian's cloud images name a file that lists mirrors.
    mirror+file:*)
        list=${mirror#mirror+file:}
        mirror=$(awk '/^[a-z]/ { print $1; exit }' "${list%/}") ;;
esac
if [ -z "$mirror" ]; then
    echo "mirror.sh: apt knows no Debian mirror. Run apt-get update, or set DEBIAN_MIRROR." >&2
    exit 1
fi
echo "${mirror%/}"
