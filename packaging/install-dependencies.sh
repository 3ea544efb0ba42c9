#!/usr/bin/env bash
# Installs the packages that debian/control names for building, and those in the LISTs given. A line of a
# list is a package, or several with `|` between them, of which the first that this release has is taken.
# Only Debian 12 and 13 are known to have them all. Elsewhere nothing is installed: the script prints what
# is needed, and fails with exit code 69.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ -z "${CUSTOS_NO_INSTALL:-}" ] || exit 0

wanted() {
  {
    sed -n '/^Build-Depends:/,/^$/{s/^Build-Depends://;s/([^)]*)//g;s/:native//;/debhelper-compat/d;p}' debian/control
    cat "$@"
  } | sed 's/#.*//; s/[,|]/ /g; /^ *$/d'
}

explain() {
  cat <<TEXT
dev: this machine runs $1. ./dev can install what it needs only on Debian 12 and 13.

To use Custos here, build its packages on Debian with ./dev package, and install them as
docs/start/install.md describes.

To build it here, install GCC 16, CMake 4.4, Boost 1.81, OpenSSL 3, CAF 0.17.6, Node.js 26
with npm, and your distribution's equivalents of these Debian packages:

$(wanted "${@:2}" | awk '{ print $NF }' | sort -u | xargs | fold -s -w 96 | sed 's/^/    /; s/ *$//')

Then set CUSTOS_NO_INSTALL=1 and run the command again.
TEXT
}

# Succeeds if one of the packages is installed.
any_installed() {
  local package
  for package in "$@"; do
    [[ $installed != *" $package "* ]] || return 0
  done
  return 1
}

# Prints the first of the packages that apt can install. If there is none, apt will name the last.
first_available() {
  while [ $# -gt 1 ] && [[ $(LC_ALL=C apt-cache policy "$1") != *"Candidate: "[0-9]* ]]; do
    shift
  done
  echo "$1"
}

# shellcheck source=/dev/null
. "${OS_RELEASE:-/etc/os-release}"
case "${ID:-} ${VERSION_ID:-}" in
  "debian 12" | "debian 13") ;;
  *) explain "${PRETTY_NAME:-an unknown distribution}" "$@" >&2; exit 69 ;;
esac

# Two steps of the release check may start together, and apt would refuse the second.
exec 9<debian/control
flock 9

# shellcheck disable=SC2016 # dpkg-query puts the values in
installed=" $(dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' | sed -n 's/^installed //p' | tr '\n' ' ')"
# Debian's npm conflicts with a Node.js from elsewhere, which brings its own.
! command -v npm >/dev/null || installed+=" npm "
missing=()
while read -ra alternatives; do
  any_installed "${alternatives[@]}" || missing+=("${alternatives[*]}")
done < <(wanted "$@" | awk '{ $1 = $1 } !seen[$0]++')
[ ${#missing[@]} -gt 0 ] || exit 0

as_root=()
if [ "$(id -u)" -ne 0 ]; then
  if ! command -v sudo >/dev/null; then
    echo "dev: install these as root first: $(printf '%s, ' "${missing[@]// / or }" | sed 's/, $//')" >&2
    exit 69
  fi
  as_root=(sudo)
fi
printf '\033[1m== installing %s packages\033[0m\n' ${#missing[@]} >&2
"${as_root[@]}" apt-get update -q
packages=()
for line in "${missing[@]}"; do
  read -ra alternatives <<<"$line"
  packages+=("$(first_available "${alternatives[@]}")")
done
"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends "${packages[@]}" 9<&-
