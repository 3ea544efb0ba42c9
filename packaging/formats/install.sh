#!/bin/sh
# Installs, upgrades and removes Custos without a package manager. Files go where the packages put them.
#
# Each installed package has a record, $STATE/PACKAGE, with a line "SHA256 PATH" for each file. Before a run
# changes any file, it adds the new lines to $STATE/PACKAGE.unfinished. A file is replaced or removed only if
# one of the two names its path with its current content. An interrupted run can therefore be repeated.
set -euf
umask 022
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"

STATE=/var/lib/custos-install
# Each package follows those that it needs.
PACKAGES="custos custos-node custos-coordinator custos-server"
PACKAGES="$PACKAGES custos-host custos-host-initramfs custos-host-libvirt custos-kubernetes custos-transit"
GLIBC_MIN=2.34
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=/dev/null
. "$here/lifecycle.sh"

usage() {
  cat <<TEXT
usage: install.sh install PACKAGE...   install these packages, and upgrade those that are installed
       install.sh upgrade              upgrade the packages that are installed
       install.sh downgrade            the same, if this version is older than the installed one
       install.sh uninstall PACKAGE... remove these packages, and keep /etc/custos and all data

Packages: $PACKAGES
TEXT
}

fail() {
  echo "install.sh: $*" >&2
  exit 1
}

refuse() {
  fail "$* Nothing was changed."
}

has() { command -v "$1" >/dev/null; }

# Succeeds if the first argument is among the words of the second.
is_in() {
  case " $2 " in *" $1 "*) ;; *) return 1 ;; esac
}

is_older() { [ "$1" != "$2" ] && printf '%s\n' "$1" "$2" | sort -CV; }

needed_by() {
  case $1 in
    custos-node) echo custos ;;
    custos-server) echo custos custos-node custos-coordinator ;;
    custos-host-* | custos-kubernetes | custos-transit) echo custos-host ;;
  esac
}

is_installed() { [ -e "$STATE/$1" ] || [ -e "$STATE/$1.unfinished" ]; }

exists() { [ -e "$1" ] || [ -L "$1" ]; }

# Prints "SHA256 PATH MODE" for each file of a package that belongs on this system.
shipped() {
  system=other
  [ ! -e /etc/debian_version ] || system=debian
  sed -n "s/ all\$//p; s/ $system\$//p" "$here/packages/$1/list"
}

# Prints "SHA256 PATH" for each file that this script may have installed for a package.
recorded() {
  for record in "$STATE/$1" "$STATE/$1.unfinished"; do
    [ ! -e "$record" ] || cat "$record"
  done
}

paths() { cut -d ' ' -f 2 | sort -u; }

# Succeeds if the file $2 is unchanged since this script installed it for the package $1.
is_ours() {
  [ -f "$2" ] && [ ! -L "$2" ] && recorded "$1" | grep -qxF "$(sha256sum <"$2" | cut -c 1-64) $2"
}

# Succeeds if dpkg or rpm has installed a package of this name.
is_managed() {
  if has dpkg-query && dpkg-query -W -f '${db:Status-Status}\n' "$1" 2>/dev/null |
    grep -qvx -e not-installed -e config-files; then
    return 0
  fi
  has rpm && rpm --quiet -q "$1" 2>/dev/null
}

# Reads paths, and prints on one line those that belong to a package of dpkg or rpm.
managed_files() {
  existing=$(while read -r one; do ! exists "$one" || echo "$one"; done)
  [ -n "$existing" ] || return 0
  {
    ! has dpkg-query || echo "$existing" | xargs dpkg-query -S 2>/dev/null | sed 's/.*: //'
    # shellcheck disable=SC2086 # paths have no spaces
    ! has rpm || rpm -qf --queryformat '[%{FILENAMES}\n]' $existing 2>/dev/null | grep -xF "$existing" || true
  } | tr '\n' ' '
}

# Prints the name under which a file is written before it replaces the old one.
staged() { echo "${1%/*}/.${1##*/}.custos-new"; }

# Replaces a file of this script's own with standard input, in one step.
write_state() {
  cat >"$STATE/.new"
  sync "$STATE/.new"
  mv -f "$STATE/.new" "$STATE/$1"
  sync "$STATE"
}

check_machine() {
  [ -f "$here/release" ] || refuse "To install or upgrade, run the install.sh of an unpacked tarball."
  (cd "$here" && sha256sum --quiet --check SHA256SUMS >&2) ||
    refuse "The files in $here are damaged. Unpack the tarball again."
  read -r version machine <"$here/release"
  [ "$machine" = "$(uname -m)" ] ||
    refuse "This tarball is for $machine, but this machine is $(uname -m). Use the tarball for that."
  glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null) || glibc="another C library"
  if [ "${glibc% *}" != glibc ] || is_older "${glibc#* }" $GLIBC_MIN; then
    refuse "Custos needs glibc $GLIBC_MIN or later, but this machine has $glibc."
  fi
  if [ "$verb" != downgrade ] && [ -e $STATE/version ] && is_older "$version" "$(cat $STATE/version)"; then
    refuse "Version $(cat $STATE/version) is installed, and $version may not open its data." \
      "To go back anyway, run 'install.sh downgrade'."
  fi
}

check_requirements() {
  [ -d "$here/packages/$1" ] || refuse "This tarball does not contain $1."
  program=$here/packages/$1/files/usr/bin/$1
  if [ -e "$program" ] && ! problem=$(LD_BIND_NOW=1 "$program" --version 2>&1); then
    missing=$(ldd "$program" 2>/dev/null | sed -n 's/^\s*\(\S*\) => not found/\1/p' | sort -u | xargs)
    [ -z "$missing" ] || refuse "$1 needs these libraries: $missing. Install your distribution's packages."
    refuse "$1 does not start: $problem. Check the libraries, and that $here is not mounted with noexec."
  fi
  case $1 in
    custos-node | custos-coordinator | custos-host)
      has systemd-sysusers || refuse "$1 needs systemd-sysusers to create its user. Install systemd."
      ;;
    custos-host-initramfs)
      has dracut || has update-initramfs || refuse "$1 needs dracut or initramfs-tools. Install one of them."
      ;;
    custos-host-libvirt)
      { has virsh && has qemu-img && /usr/bin/python3 -Bc 'import libvirt' 2>/dev/null; } ||
        refuse "$1 needs virsh, qemu-img and libvirt's module for Python. Install them."
      ;;
  esac
  # tpm2-tss loads this library only when a TPM is opened.
  [ "$1" != custos-host ] || ldconfig -p | grep -q 'libtss2-tcti-device\.so\.0 ' ||
    refuse "$1 needs the library libtss2-tcti-device.so.0. Install your distribution's package."
}

# Prints "MODE PATH" for each file of a package that has to be written. Refuses if another file is in the way.
plan() {
  ! is_managed "$1" || refuse "$1 was installed by the package manager. Upgrade or remove it with that."
  managed=$(shipped "$1" | paths | managed_files)
  while read -r sum path mode; do
    if ! exists "$path"; then
      # A hook that the administrator has removed stays removed.
      case $path in /etc/custos/*) ;; /etc/*) ! grep -qs " $path\$" "$STATE/$1" || continue ;; esac
    elif is_in "$path" "$managed" || ! is_ours "$1" "$path"; then
      case $path in
        /etc/*)
          recorded "$1" | grep -qxF "$sum $path" ||
            echo "Keeping $path. Compare it with $here/packages/$1/files$path." >&2
          continue
          ;;
      esac
      ! is_in "$path" "$managed" || refuse "$path belongs to another package. Remove that package first."
      refuse "$path was not installed by this script, or was changed since. Move it away first."
    fi
    echo "$mode $path"
  done <<LIST
$(shipped "$1")
LIST
}

remove_staged() {
  for one in $(recorded "$1" | paths); do
    staged "$one"
  done | xargs rm -f
}

# Removes the recorded files of a package, except for the paths in $2, and the folders that this leaves empty.
remove_files() {
  managed=$(recorded "$1" | paths | managed_files)
  for path in $(recorded "$1" | paths); do
    case $path in /etc/custos/*) continue ;; esac
    if is_in "$path" "$2 $managed"; then
      continue
    elif is_ours "$1" "$path"; then
      rm "$path"
    elif exists "$path"; then
      echo "Kept: $path, which was changed after its installation."
    fi
    while path=${path%/*} && [ "${path#*custos}" != "$path" ]; do
      [ ! -e "$path" ] || rmdir "$path" 2>/dev/null || break
    done
  done
}

# Writes the new files beside the old ones, so that a full disk leaves the installed version as it is.
stage() {
  lines=$(recorded "$1"; shipped "$1" | cut -d ' ' -f 1,2)
  echo "$lines" | sort -u | write_state "$1.unfinished"
  while read -r mode path; do
    install -D -T -m "$mode" "$here/packages/$1/files$path" "$(staged "$path")"
  done <"$work/$1"
  paths <"$work/$1" | while read -r path; do staged "$path"; done | xargs -r sync
}

activate() {
  while read -r mode path; do
    mv -f -T "$(staged "$path")" "$path"
  done <"$work/$1"
  ! has restorecon || paths <"$work/$1" | xargs -r restorecon || true
  remove_staged "$1"
  remove_files "$1" "$(shipped "$1" | paths | xargs)"
  # The record may forget the old files only when the new names are on the disk.
  paths <"$work/$1" | sed 's|/[^/]*$||' | sort -u | xargs -r sync
}

finish() {
  if [ -e "$STATE/$1" ]; then
    after_upgrade "$1"
  else
    after_install "$1" <"$here/packages/$1/greeting"
  fi
  shipped "$1" | cut -d ' ' -f 1,2 | write_state "$1"
  rm "$STATE/$1.unfinished"
  echo "Installed $1 $version."
}

clean_up() {
  for package in $unfinished; do remove_staged "$package"; done
  rm -r "$work"
  [ -z "$unfinished" ] || echo "install.sh: the installation is not complete. Run the same command again." >&2
}

# All installed packages are upgraded together, so that they always have the same version.
install_packages() {
  wanted=$*
  for package in "$@"; do wanted="$wanted $(needed_by "$package")"; done
  chosen=
  for package in $PACKAGES; do
    if is_in "$package" "$wanted" || is_installed "$package"; then chosen="$chosen $package"; fi
  done
  [ -n "$chosen" ] || refuse "This script has not installed any package. Run 'install.sh install PACKAGE'."
  check_machine
  unfinished=
  work=$(mktemp -d)
  trap clean_up EXIT
  trap 'exit 1' HUP INT TERM
  for package in $chosen; do
    check_requirements "$package"
    plan "$package" >"$work/$package"
  done
  unfinished=$chosen
  mkdir -p $STATE
  # These copies can uninstall when the tarball is gone.
  write_state lifecycle.sh <"$here/lifecycle.sh"
  write_state install.sh <"$here/install.sh"
  for package in $chosen; do stage "$package"; done
  echo "$version" | write_state version
  for package in $chosen; do activate "$package"; done
  for package in $chosen; do finish "$package"; done
  unfinished=
}

uninstall_package() {
  if is_managed "$1"; then
    echo "The package manager has taken over $1, so its files and its service stay."
  else
    before_removal "$1"
    # If this run is interrupted, a later installation counts as a first one.
    lines=$(recorded "$1")
    echo "$lines" | write_state "$1.unfinished"
    rm -f "$STATE/$1"
    remove_staged "$1"
    remove_files "$1" ""
    after_removal "$1"
    echo "Removed $1."
  fi
  rm -f "$STATE/$1" "$STATE/$1.unfinished"
}

uninstall_packages() {
  chosen=
  staying=
  for package in $PACKAGES; do
    if ! is_installed "$package"; then
      ! is_in "$package" "$*" || echo "Skipping $package, which this script has not installed."
    elif is_in "$package" "$*"; then
      chosen="$package $chosen"
    else
      staying=yes
      for needed in $(needed_by "$package"); do
        ! is_in "$needed" "$*" || refuse "$package needs $needed. Uninstall both."
      done
    fi
  done
  for package in $chosen; do
    is_managed "$package" || may_remove "$package" || refuse "A disk is still bound."
  done
  for package in $chosen; do uninstall_package "$package"; done
  if [ -z "$staying" ] && [ -d $STATE ]; then
    rm -f $STATE/.new $STATE/version $STATE/install.sh $STATE/lifecycle.sh
    rmdir $STATE
  fi
}

verb=${1:-}
case $verb:$# in
  help:* | -h:* | --help:*) usage; exit 0 ;;
  install:1 | uninstall:1) usage >&2; exit 64 ;;
  install:* | uninstall:* | upgrade:1 | downgrade:1) shift ;;
  *) usage >&2; exit 64 ;;
esac
for package in "$@"; do
  if [ "${package#* }" != "$package" ] || ! is_in "$package" "$PACKAGES"; then
    echo "install.sh: there is no package '$package'. Choose from: $PACKAGES" >&2
    exit 64
  fi
done
[ "$(id -u)" = 0 ] || refuse "Run this script as root."
for tool in flock sha256sum xargs; do
  has $tool || refuse "This script needs the program $tool. Install it."
done
umask 077 # Other users must not be able to hold the lock.
exec 9>/run/custos-install.lock
umask 022
flock --nonblock 9 || refuse "Another install.sh is running. Wait until it has ended."
if [ "$verb" = uninstall ]; then uninstall_packages "$@"; else install_packages "$@"; fi
