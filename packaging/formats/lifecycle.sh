# shellcheck shell=sh
# The scriptlets of the rpm packages and the tarball's install.sh call these functions with the name of a
# package. They do what the scripts in debian/ do. A service that fails to start or stop causes only a warning.

# Prints the unit that is enabled and restarted for a package, if it has one.
unit_of() {
  case $1 in
    custos-node | custos-coordinator | custos-host | custos-kubernetes | custos-transit) echo "$1.service" ;;
    custos-host-initramfs) echo custos-refresh-root.timer ;;
    custos-host-libvirt) echo custos-vm.service ;;
  esac
}

try_systemctl() {
  ! command -v systemctl >/dev/null || systemctl --quiet "$@" ||
    echo "custos: warning: 'systemctl $*' failed. Run it again when you have fixed the cause." >&2
}

# Does nothing where systemd is not running, as in an image that is being built.
ask_systemd() {
  [ ! -d /run/systemd/system ] || try_systemctl "$@"
}

# change_policy PACKAGE OPTION MODULE: loads or removes the SELinux module without which the agent cannot start.
change_policy() {
  [ "$1" = custos-host ] && [ -e /etc/selinux/config ] && command -v semodule >/dev/null || return 0
  # In a kickstart or an image build, the running kernel's policy is not the one that is being changed.
  reload=--noreload
  [ ! -d /run/systemd/system ] || reload=
  semodule ${reload:+"$reload"} "$2" "$3" ||
    echo "custos: warning: 'semodule $2 $3' failed. Run it again when you have fixed the cause." >&2
}

# Loads that module if SELinux's policy or its tools were installed after the agent.
complete_policy() {
  semodule --list-modules 2>/dev/null | grep -qw custos-unit ||
    change_policy custos-host --install /usr/share/custos/selinux/custos-unit.cil
}

make_user() {
  [ ! -e "/usr/lib/sysusers.d/$1.conf" ] || systemd-sysusers "$1.conf"
}

# Reads the commands for the first steps from standard input, and prints them if the machine has no data yet.
after_install() {
  make_user "$1" || return
  change_policy "$1" --install /usr/share/custos/selinux/custos-unit.cil
  ask_systemd daemon-reload
  if [ "$1" = custos-host-libvirt ] && [ -d /run/systemd/system ]; then
    # libvirt looks for hooks only when it starts or reloads.
    for daemon in libvirtd.service virtqemud.service; do
      ! systemctl --quiet is-active $daemon || try_systemctl try-restart $daemon
    done
  fi
  case $1 in
    custos-host-initramfs | custos-host-libvirt)
      # These need no setup, and wait until there are volumes or machines.
      try_systemctl enable "$(unit_of "$1")"
      ask_systemd start "$(unit_of "$1")"
      ;;
    custos) cat ;;
    custos-server) [ -e /var/lib/custos-node ] || cat ;;
    *)
      if [ -e "/var/lib/$1" ]; then
        echo "$1: found data in /var/lib/$1. To use it again, run 'systemctl enable --now $1'."
      else
        cat
      fi
      ;;
  esac
}

after_upgrade() {
  make_user "$1" || return
  change_policy "$1" --install /usr/share/custos/selinux/custos-unit.cil
  ask_systemd daemon-reload
  [ -z "$(unit_of "$1")" ] || ask_systemd try-restart "$(unit_of "$1")"
}

# check_unbound PACKAGE FILE DISKS COMMAND: fails if FILE lists bound disks, unless CUSTOS_YES is 1.
check_unbound() {
  [ -e "$2" ] && [ "${CUSTOS_YES:-}" != 1 ] || return 0
  echo "$1: not removed, because this machine needs it to open its bound $3." \
    "Run 'custos-host $4' for each of them first. To remove it anyway, set CUSTOS_YES=1." >&2
  return 1
}

# Fails if a disk would no longer open without the package.
may_remove() {
  case $1 in
    custos-host | custos-host-initramfs)
      check_unbound "$1" /etc/custos/root/initramfs.json "root volumes" unbind-root || return
      ;;
  esac
  [ "$1" = custos-host ] || return 0
  check_unbound "$1" /etc/custos/volumes/volumes.json "data volumes" unbind &&
    check_unbound "$1" /etc/custos/volumes/datasets.json "ZFS datasets" unbind
}

before_removal() {
  if [ -f "/usr/lib/systemd/system/$(unit_of "$1")" ]; then
    ask_systemd stop "$(unit_of "$1")"
    try_systemctl --no-reload disable "$(unit_of "$1")"
  fi
}

after_removal() {
  change_policy "$1" --remove custos-unit
  ask_systemd daemon-reload
  if [ "$1" = custos ] || [ ! -e "/var/lib/$1" ]; then
    return 0
  fi
  echo "Kept: /var/lib/$1, which holds keys, and its user. To delete both:"
  echo "    rm -r /var/lib/$1; userdel $1"
}
