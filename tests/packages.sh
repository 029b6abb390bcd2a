#!/bin/sh
# Installs packages on Debian 12 or 13, or Ubuntu 24.04: as root, or with sudo. Does nothing when all are there. Where there is
# micromamba, testing also gets RabbitMQ, Erlang, SeaweedFS, MinIO, rclone, Celery, Podman and kube-apiserver from conda-forge.
#
#   sh tests/packages.sh build         what `cmake --build` and `cpack` need, besides GCC and CMake
#   sh tests/packages.sh release       these, and what plugin/release.sh needs
#   sh tests/packages.sh arm64         these, and a cross compiler for ARM64 from conda-forge
#   sh tests/packages.sh quickstart    these, and what tests/quickstart.sh shows them with
#   sh tests/packages.sh [default] [PACKAGE...]  these, what the default tier of tests needs, and those that are named
#   sh tests/packages.sh core [PACKAGE...]       the same for .ci/run; needs micromamba
#   sh tests/packages.sh extended [PACKAGE...]   the same for all tests
#   sh tests/packages.sh toolchain     only GCC 16 and CMake 4.4, from conda-forge; prints the directory for PATH
#   sh tests/packages.sh cmake, or node  only CMake 4.4, or Node.js 26, from conda-forge; prints its directory
#   sh tests/packages.sh path [node]   those of these tools that PATH lacks, Node.js only if it is named; prints a PATH with all
#   sh tests/packages.sh rabbitmq [VERSION]  only that RabbitMQ: 4.3, or a version from conda-forge; default: the one in tests/default_rabbitmq
#   sh tests/packages.sh erlang RELEASE  only that Erlang/OTP release, from conda-forge; prints its directory
#   sh tests/packages.sh busybox       only Debian's static BusyBox, unpacked into the cache; prints its directory
#   sh tests/packages.sh actionlint    only actionlint, from conda-forge; prints its directory
#   sh tests/packages.sh azurite       only Azurite, from npm
#   sh tests/packages.sh platforms     only the tools of tests/install/platform: Podman, Compose, kube-apiserver, kubectl, etcd
#   sh tests/packages.sh root NAME     as root: only the Debian 12 file system slim, systemd or builder; prints its directory
#   sh tests/packages.sh missing build    only prints those that are not installed; likewise for the others
#   sh tests/packages.sh libraries        only prints what the program is linked with
#
# No service is started, restarted or left enabled: a RabbitMQ that already runs on the machine notices nothing.
set -eu

cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup
default_rabbitmq=$(cat "$(dirname "$0")/default_rabbitmq")

# from_conda_forge DIRECTORY PACKAGE...: installs a program that Debian does not have into the user's cache, unless these
# packages are there. What the gate uses has an exact version.
from_conda_forge() (
    mkdir -p "$cache"
    directory=${cache:?}/$1
    shift
    # Other checkouts share the cache.
    exec 9> "$directory.lock"
    flock 9
    [ "$(cat "$directory/.complete" 2> /dev/null)" != "$*" ] || exit 0
    command -v micromamba > /dev/null || { echo "packages.sh: installing $1 needs micromamba" >&2; exit 1; }
    # An interrupted installation is started over.
    rm -rf "$directory"
    micromamba create -y -q -p "$directory" --override-channels -c conda-forge "$@" < /dev/null || { rm -rf "$directory"; exit 1; }
    echo "$*" > "$directory/.complete"
)

# install_gcc ARCHITECTURE VERSION: into gcc-ARCHITECTURE. Its own specs would not find Debian's
# libraries, and would write the path of the cache into every program.
install_gcc() {
    from_conda_forge "gcc-$1" "gxx_impl_linux-${1#x86_}$2"
    for directory in "$cache/gcc-$1"/lib/gcc/*/*/; do
        {
            "$cache/gcc-$1/bin/$1-conda-linux-gnu-gcc" -dumpspecs
            printf '*multilib:\n.:../lib:%s-linux-gnu ;\n\n' "$1"
        } > "$directory/specs.new"
        mv "$directory/specs.new" "$directory/specs"
    done
}

install_cmake() {
    from_conda_forge cmake cmake=4.4
}

install_node() {
    from_conda_forge node nodejs=26
    # The environment has other programs too, such as openssl, which must not hide the system's.
    mkdir -p "$cache/node-programs"
    ln -sf "$cache/node/bin/node" "$cache/node/bin/npm" "$cache/node-programs/"
}

install_toolchain() {
    machine=$(uname -m)
    install_gcc "$machine" =16
    install_cmake
    mkdir -p "$cache/toolchain"
    for name in cc gcc c++ g++; do
        compiler=$cache/gcc-$machine/bin/$machine-conda-linux-gnu-$name
        printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$compiler" > "$cache/toolchain/$name"
        chmod +x "$cache/toolchain/$name"
        # ccache recognizes a compiler by its size and time.
        touch --reference "$compiler" "$cache/toolchain/$name"
    done
    for name in cmake ctest cpack; do
        ln -sf "$cache/cmake/bin/$name" "$cache/toolchain/"
    done
}

# is_outdated NAME VERSION COMMAND...: whether the command prints a lower version, or none. Ends the script if nothing can install it.
is_outdated() {
    name=$1 required=$2
    shift 2
    found=$("$@" 2> /dev/null | grep -Eo '[0-9]+([.][0-9]+)*' | head -n 1)
    ! printf '%s\n' "$required" "${found:-0}" | sort --version-sort --check=quiet || return 1
    command -v micromamba > /dev/null || {
        echo "packages.sh: $name $required is required, but PATH has ${found:-none}." \
            "Install that, or install micromamba, with which this script gets it from conda-forge." >&2
        exit 1
    }
}

# Unpacks Debian testing's rabbitmq-server into ./package. apt gets lists of its own, so the machine's stay as they are.
unpack_rabbitmq_of_testing() {  # MIRROR
    mkdir -p lists/partial archives none
    : > status
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $1 testing main" > sources.list
    set -- -qq -o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts="$PWD/none" -o Dir::State::Lists="$PWD/lists" \
        -o Dir::State::status="$PWD/status" -o Dir::Cache="$PWD" -o Acquire::Languages=none -o APT::Sandbox::User="$(id -un)"
    apt-get "$@" update && apt-get "$@" download rabbitmq-server && dpkg-deb -x rabbitmq-server_*.deb package
}

# conda-forge has no RabbitMQ 4.3, but it has the Erlang that Debian's needs. The layout is that of the other releases.
install_rabbitmq_4_3() (
    root=$cache/rabbitmq-4.3
    from_conda_forge rabbitmq-4.3 erlang=29 || exit
    exec 9> "$root.lock"
    flock 9
    [ ! -d "$root/lib/rabbitmq" ] || exit 0
    mirror=$(sh "$(dirname "$0")/matrix/mirror.sh") && work=$(mktemp -d -p "$root") && cd "$work" || exit
    trap 'rm -rf "$work"' EXIT
    unpack_rabbitmq_of_testing "$mirror" || exit
    set -- package/usr/lib/rabbitmq/lib/rabbitmq_server-4.3.*
    [ -d "$1" ] || { echo "packages.sh: Debian testing no longer has RabbitMQ 4.3, but" ./*.deb >&2; exit 1; }
    mkdir -p "$root/etc/rabbitmq"
    sed -i "s|^SYS_PREFIX=.*|SYS_PREFIX=$root|" "$1/sbin/rabbitmq-defaults" && mv "$1" "$root/lib/rabbitmq"
)

install_rabbitmq() {
    case $1 in
        4.3) install_rabbitmq_4_3 ;;
        "$default_rabbitmq") from_conda_forge "rabbitmq-$1" "rabbitmq-server=$1" erlang=27.3.4 ;;
        *) from_conda_forge "rabbitmq-$1" "rabbitmq-server=$1" ;;
    esac
}

install_actionlint() {
    from_conda_forge actionlint actionlint=1.7.12
}

# Exactly the versions of the lock file, into the user's cache. What is there is known by a copy of that file.
install_azurite() (
    source=$(cd "$(dirname "$0")/harness/azurite" && pwd)
    mkdir -p "$cache/azurite"
    exec 9> "$cache/azurite.lock"
    flock 9
    cd "$cache/azurite" || exit
    ! cmp -s "$source/package-lock.json" .complete || exit 0
    rm -f .complete
    cp "$source/package.json" "$source/package-lock.json" . &&
        npm ci --ignore-scripts --no-audit --no-fund --loglevel=error < /dev/null && cp package-lock.json .complete
)

# For the container image. It is not installed, because it would replace the machine's package busybox.
unpack_busybox() (
    mkdir -p "$cache/busybox"
    exec 9> "$cache/busybox.lock"
    flock 9
    cd "$cache/busybox" || exit
    [ ! -e .complete ] || exit 0
    rm -f ./*.deb
    download() { apt-get download -q -o APT::Sandbox::User="$(id -un)" busybox-static; }
    { download || { [ "$(id -u)" -eq 0 ] && apt-get update -q && download; }; } && dpkg-deb -x ./*.deb . && touch .complete
)

install_platform_tools() {
    install_rabbitmq "$default_rabbitmq" &&
        from_conda_forge podman podman=5.8 docker-compose &&
        from_conda_forge kubernetes kubernetes-server=1.34 kubernetes-client=1.34 etcd
}

# make_root NAME VARIANT PACKAGES: a root file system in the cache. It is replaced when its list of packages changes.
make_root() (
    root=$cache/roots/$1
    mkdir -p "$cache/roots"
    # They have setuid programs, and get no security updates.
    chmod 700 "$cache/roots"
    exec 9> "$root.lock"
    flock 9
    [ "$(cat "$root.complete" 2> /dev/null)" != "$*" ] || exit 0
    mirror=$(sh "$(dirname "$0")/matrix/mirror.sh")
    rm -rf --one-file-system "$root.complete" "$root"
    unshare --mount mmdebstrap --quiet --dpkgopt=force-unsafe-io --variant="$2" --include="$3" \
        bookworm "$root" "$mirror" < /dev/null
    echo "$*" > "$root.complete"
)

only_print=no
if [ "${1:-}" = missing ]; then
    only_print=yes
    shift
fi
libraries="erlang-dev libboost-dev libboost-filesystem-dev libcli11-dev libdeflate-dev liblz4-dev libpcre2-dev libpugixml-dev
    librabbitmq-dev libsnappy-dev libssl-dev libutf8proc-dev libxxhash-dev libzstd-dev nlohmann-json3-dev zlib1g-dev"
packages="binutils libc6-dev ninja-build $libraries"
for_release="ca-certificates rpm"
# With ccache from the start, the tests reuse the quick start's build.
for_quickstart="ccache rabbitmq-server amqp-tools curl"
for_platforms="aardvark-dns catatonit conmon netavark iptables iproute2 mmdebstrap python3-yaml curl jq
    ca-certificates e2fsprogs erlang-base git"
tier=
case ${1:-} in
    build) ;;
    exactly) packages=$2 ;; # under sudo, whose PATH would lead to another list
    release) packages="$packages $for_release" ;;
    erlang)
        if [ "$only_print" = no ]; then
            from_conda_forge "erlang-$2" "erlang=$2" >&2
            echo "$cache/erlang-$2"
        elif [ ! -e "$cache/erlang-$2/.complete" ]; then
            echo "Erlang/OTP $2"
        fi
        exit
        ;;
    toolchain)
        install_toolchain >&2
        echo "$cache/toolchain"
        exit
        ;;
    cmake | node)
        "install_$1" >&2
        echo "$cache/$1"
        exit
        ;;
    path)
        if is_outdated GCC 16 c++ -dumpfullversion || is_outdated CMake 4.4 cmake --version; then
            install_toolchain >&2
            PATH=$cache/toolchain:$PATH
        fi
        if [ "${2:-}" = node ] && is_outdated Node.js 26 node --version; then
            install_node >&2
            PATH=$cache/node-programs:$PATH
        fi
        echo "$PATH"
        exit
        ;;
    actionlint)
        install_actionlint >&2
        echo "$cache/actionlint"
        exit
        ;;
    busybox)
        unpack_busybox >&2
        echo "$cache/busybox"
        exit
        ;;
    platforms)
        tier=platforms
        packages=$for_platforms
        ;;
    root)
        case $2 in
            slim) make_root slim essential "gosu procps tzdata" ;;
            systemd) make_root systemd apt "systemd-sysv dbus sudo procps iproute2 rabbitmq-server curl jq cmake dnf" ;;
            builder)
                install_toolchain
                make_root builder apt "$packages $for_release ccache"
                ;;
            *) echo "packages.sh: unknown root $2; expected slim, systemd or builder"; exit 2 ;;
        esac >&2
        echo "$cache/roots/$2"
        exit
        ;;
    libraries) echo "$libraries"; exit ;;
    arm64)
        tier=arm64
        packages="$packages mmdebstrap"
        ;;
    rabbitmq)
        version=${2:-$default_rabbitmq}
        if [ "$only_print" = no ]; then
            install_rabbitmq "$version"
        elif [ ! -d "$cache/rabbitmq-$version/lib/rabbitmq" ]; then
            echo "RabbitMQ $version"
        fi
        exit
        ;;
    azurite)
        [ "$only_print" = yes ] || install_azurite
        exit
        ;;
    quickstart) packages="$packages $for_quickstart" ;;
    *)
        tier=default
        case ${1:-} in
            default | core | extended) tier=$1; shift ;;
        esac
        # Other versions of clang-format lay out code differently. Ubuntu has Chromium only as a snap.
        packages="$packages $for_quickstart erlang-eunit erlang-tools lld catch2 xxhash openssl ca-certificates procps iproute2 jq e2fsprogs mount
            strace bindfs zsh fish tzdata xz-utils python3-paho-mqtt python3-qpid-proton python3-stomp shellcheck clang-format-14| chromium-headless-shell|"
        [ "$tier" = default ] || packages="$packages erlang-dialyzer clang-22 clang-tidy-22 git"
        if [ "$tier" = extended ]; then
            packages="$packages libclang-rt-22-dev yq
                python3-celery python3-pika php-cli php-amqp php-symfony-amqp-messenger php-symfony-messenger lintian skopeo umoci $for_release $for_platforms"
            # For the test of the alerting rules. Before Debian 13, promtool is in the package of the server.
            command -v promtool > /dev/null || packages="$packages promtool|prometheus"
        fi
        packages="$packages $*"
        ;;
esac

is_installed() {
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2> /dev/null)" = installed ]
}

# Sets $missing. "a|b" means a if this distribution has it, otherwise b. With "a|", the tests that need a are skipped otherwise.
find_missing() {
    missing=
    for choices in $packages; do
        package=${choices%|*}
        if [ "$package" != "$choices" ] && ! is_installed "$package" &&
            ! LC_ALL=C apt-cache policy "^$package\$" | grep -q 'Candidate: [0-9]'; then
            package=${choices#*|}
        fi
        [ -z "$package" ] || is_installed "$package" || missing="$missing $package"
    done
}

# Into the user's cache.
install_test_programs() {
    # Without micromamba, the default tier runs on the distribution's RabbitMQ.
    [ "$tier" != default ] || command -v micromamba > /dev/null || return 0
    install_rabbitmq "$default_rabbitmq"
    [ "$tier" != default ] || return 0
    install_actionlint
    from_conda_forge minio minio-server=2025.01.20.14.49.07 minio-client=2025.08.13.08.35.41
    [ "$tier" = extended ] || return 0

    # These can leave their registries. The suites then name what they skip.
    try() { "$@" || echo "packages.sh: failed: $*" >&2; }
    try install_azurite
    try from_conda_forge seaweedfs seaweedfs
    # Debian's has no `serve s3` yet.
    try from_conda_forge rclone rclone
    # Debian 12's has no native delayed delivery.
    try from_conda_forge celery celery=5.6
    # The primary in the test of a migration.
    try install_rabbitmq 3.13.7
    try install_rabbitmq 4.3
    # With Debian 12's own, these compile a release.
    try from_conda_forge erlang-23 erlang=23
    try from_conda_forge erlang-27 erlang=27
    try install_platform_tools
}

explain_manual_build() {
    cat >&2 << END
packages.sh: $1
Install GCC 16, CMake 4.4, Node.js 26 for the tests, and the equivalents of these Debian packages:
$(echo "$2" | sed 's/|[^ ]*//g' | xargs | fold -s -w 100 | sed 's/^/  /')
Then build and test with CMake, which names any library that is still missing:
  cmake -S . -B build/local -G Ninja -DCMAKE_BUILD_TYPE=Release
  cmake --build build/local
  cmake --build build/local --target tests/all
  HOT_BACKUP_TEST_RABBITMQ=DIRECTORY ctest --test-dir build/local -L default -LE debian -j 6
DIRECTORY is RabbitMQ's installation, with sbin and plugins.
END
    exit 1
}

install_as_root() (
    had_rabbitmq=yes had_erlang=yes had_prometheus=yes
    is_installed prometheus || had_prometheus=no
    is_installed rabbitmq-server || had_rabbitmq=no
    is_installed erlang-base || had_erlang=no

    # Package scripts ask this file before they start or restart a service. A machine that has one gets it back.
    policy=/usr/sbin/policy-rc.d
    kept=$policy.kept-by-hot-backup
    [ ! -e "$policy" ] || mv "$policy" "$kept"
    trap 'rm -f "$policy"; [ ! -e "$kept" ] || mv "$kept" "$policy"' EXIT
    trap 'exit 130' HUP INT TERM
    printf '#!/bin/sh\nexit 101\n' > "$policy"
    chmod 755 "$policy"

    export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
    # A source that fails need not be one of these packages.
    apt-get update -q || true
    find_missing
    echo "Installing:$missing"
    # The list is meant to be split into words.
    # shellcheck disable=SC2086
    apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=300 $missing < /dev/null ||
        explain_manual_build "apt failed. The package names are those of Debian 12 and 13, and Ubuntu 24.04" "$missing"

    # Ours only for their files: they shall not start at the next boot either.
    if [ "$had_rabbitmq" = no ]; then
        update-rc.d rabbitmq-server disable > /dev/null 2>&1 || true
    fi
    if [ "$had_prometheus" = no ] && is_installed prometheus; then
        update-rc.d prometheus disable > /dev/null 2>&1 || systemctl disable prometheus.service > /dev/null 2>&1 || true
    fi
    if [ "$had_erlang" = no ] && command -v systemctl > /dev/null; then
        systemctl disable epmd.service epmd.socket > /dev/null 2>&1 || true
    fi
)

if ! command -v dpkg-query > /dev/null || ! command -v apt-get > /dev/null; then
    [ "$only_print" = no ] || exit 0
    explain_manual_build "cannot install packages: this system has no apt" "$packages"
fi
find_missing
if [ "$only_print" = yes ]; then
    echo "${missing# }"
    exit
fi

if [ -n "$missing" ]; then
    if [ "$(id -u)" -eq 0 ]; then
        install_as_root
    elif command -v sudo > /dev/null; then
        sudo sh "$0" exactly "$packages"
    else
        echo "packages.sh: as root, install:$missing" >&2
        exit 1
    fi
fi
case $tier in
    default | core | extended) install_test_programs ;;
    platforms) install_platform_tools ;;
    # The cross compiler follows the native one with a delay.
    arm64) install_gcc aarch64 '>=15' ;;
esac
