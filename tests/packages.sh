#!/bin/sh
# Installs Debian packages: as root, or with sudo. Does nothing when all are there. Where there is micromamba, testing also gets
# RabbitMQ, Erlang, SeaweedFS, MinIO and rclone from conda-forge.
#
#   sh tests/packages.sh build         what `cmake --build` and `cpack` need
#   sh tests/packages.sh release       these, and what plugin/release.sh needs
#   sh tests/packages.sh arm64         these, and what builds for ARM64
#   sh tests/packages.sh quickstart    these, and what tests/quickstart.sh shows them with
#   sh tests/packages.sh [PACKAGE...]  these, what testing needs, and those that are named
#   sh tests/packages.sh rabbitmq [VERSION]  only that RabbitMQ, from conda-forge; default: the one in tests/default_rabbitmq
#   sh tests/packages.sh erlang RELEASE  only that Erlang/OTP release, from conda-forge; prints its directory
#   sh tests/packages.sh busybox       only Debian's static BusyBox, unpacked into the cache; prints its directory
#   sh tests/packages.sh actionlint    only actionlint, from conda-forge; prints its directory
#   sh tests/packages.sh azurite       only Azurite, from npm
#   sh tests/packages.sh missing build    only prints those that are not installed; likewise for the others
#   sh tests/packages.sh libraries        only prints what the program is linked with
#
# No service is started, restarted or left enabled: a RabbitMQ that already runs on the machine notices nothing.
set -eu

cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup
default_rabbitmq=$(cat "$(dirname "$0")/default_rabbitmq")

# from_conda_forge DIRECTORY PACKAGE...: installs a program that Debian does not have into the user's cache, unless it is there.
from_conda_forge() (
    mkdir -p "$cache"
    # Other checkouts share the cache.
    exec 9> "$cache/$1.lock"
    flock 9
    [ ! -e "$cache/$1/.complete" ] || exit 0
    command -v micromamba > /dev/null || { echo "packages.sh: installing $2 needs micromamba" >&2; exit 1; }
    # An interrupted installation is started over.
    rm -rf "${cache:?}/$1"
    directory=$cache/$1
    shift
    micromamba create -y -q -p "$directory" --override-channels -c conda-forge "$@" < /dev/null || { rm -rf "${directory:?}"; exit 1; }
    touch "$directory/.complete"
)

install_rabbitmq() {
    from_conda_forge "rabbitmq-$1" "rabbitmq-server=$1"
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

only_print=no
if [ "${1:-}" = missing ]; then
    only_print=yes
    shift
fi
libraries="erlang-dev libboost-dev libboost-filesystem-dev libcli11-dev libdeflate-dev liblz4-dev libpcre2-dev librabbitmq-dev
    libsnappy-dev libssl-dev libutf8proc-dev libxxhash-dev libzstd-dev nlohmann-json3-dev zlib1g-dev"
packages="g++ cmake ninja-build $libraries"
for_release="ca-certificates rpm"
case ${1:-} in
    build) ;;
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
    actionlint)
        from_conda_forge actionlint actionlint >&2
        echo "$cache/actionlint"
        exit
        ;;
    busybox)
        unpack_busybox >&2
        echo "$cache/busybox"
        exit
        ;;
    libraries) echo "$libraries"; exit ;;
    arm64) packages="$packages g++-aarch64-linux-gnu mmdebstrap" ;;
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
    quickstart) packages="$packages rabbitmq-server amqp-tools curl" ;;
    *)
        packages="$packages rabbitmq-server erlang-eunit erlang-tools erlang-dialyzer
            clang-19 libclang-rt-19-dev ccache lld catch2 xxhash openssl chromium-headless-shell curl iproute2 jq yq zsh fish
            amqp-tools python3-celery python3-paho-mqtt python3-qpid-proton python3-stomp
            clang-format clang-tidy-19 cppcheck shellcheck lintian git skopeo tzdata umoci $for_release $*"
        # For the tests of the management page. Node.js often comes from elsewhere, with npm in it, and the two packages would conflict.
        command -v npm > /dev/null || packages="$packages nodejs npm"
        # For the test of the alerting rules. Debian 12 has promtool only in the package of the server.
        command -v promtool > /dev/null || packages="$packages prometheus"
        # Not under sudo: the user's tests would not find them in root's cache. tests/run.sh says what it left out without them.
        if [ "$only_print" = no ] && [ -z "${SUDO_USER:-}" ] && command -v micromamba > /dev/null; then
            from_conda_forge seaweedfs seaweedfs || echo "packages.sh: SeaweedFS was not installed" >&2
            from_conda_forge minio minio-server minio-client || echo "packages.sh: MinIO was not installed" >&2
            # Debian 12's has no `serve s3` yet.
            from_conda_forge rclone rclone || echo "packages.sh: rclone was not installed" >&2
            install_rabbitmq "$default_rabbitmq" || echo "packages.sh: RabbitMQ $default_rabbitmq was not installed" >&2
            # The primary in the test of a migration.
            install_rabbitmq 3.13.7 || echo "packages.sh: RabbitMQ 3.13.7 was not installed" >&2
            # With Debian 12's own, these compile a release.
            for release in 23 27; do
                from_conda_forge "erlang-$release" "erlang=$release" || echo "packages.sh: Erlang/OTP $release was not installed" >&2
            done
        fi
        if [ "$only_print" = no ] && [ -z "${SUDO_USER:-}" ] && command -v npm > /dev/null; then
            install_azurite || echo "packages.sh: Azurite was not installed" >&2
        fi
        ;;
esac

if ! command -v dpkg-query > /dev/null; then
    [ "$only_print" = no ] || exit 0
    echo "packages.sh: this is not Debian; install what these are called here: $packages" >&2
    exit 1
fi

is_installed() {
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2> /dev/null)" = installed ]
}

missing=
for package in $packages; do
    is_installed "$package" || missing="$missing $package"
done
[ -n "$missing" ] || exit 0
if [ "$only_print" = yes ]; then
    echo "${missing# }"
    exit
fi

if [ "$(id -u)" -ne 0 ]; then
    if ! command -v sudo > /dev/null; then
        echo "packages.sh: as root, install:$missing" >&2
        exit 1
    fi
    exec sudo sh "$0" "$@"
fi

echo "Installing:$missing"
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
install() {
    # The list is meant to be split into words.
    # shellcheck disable=SC2086
    apt-get install -y -q --no-install-recommends -o DPkg::Lock::Timeout=300 $missing < /dev/null
}
# Without package lists, or with old ones, the first attempt fails at once.
install || { apt-get update -q && install; }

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
