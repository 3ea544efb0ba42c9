#!/bin/sh
# dracut: the network that custos-host needs, with systemd-networkd, network-legacy or NetworkManager.
# dracut's own way to ask for a network, rd.neednet=1, does nothing for the first and makes the boot
# fail without a network for the second. Here the network comes up in the background, and nothing waits.

export DRACUT_SYSTEMD=1
# shellcheck source=/dev/null
. /dracut-state.sh 2>/dev/null
# shellcheck source=/dev/null
. /lib/dracut-lib.sh
: "${hookdir:?}"

# This file exists if no other part of the initramfs has asked for the network.
ours=/tmp/custos-network.ours

# Prints the names of all network interfaces except the loopback.
interfaces() {
  for folder in /sys/class/net/*/; do
    folder=${folder%/}
    [ "${folder##*/}" = lo ] || echo "${folder##*/}"
  done
}

# ---- systemd-networkd ---------------------------------------------------------------------------

# systemd-network-generator ignores the options in bond=NAME:CARDS:OPTIONS, so the bond is created here.
# Without miimon, it would keep using a card whose link is down.
create_bond() {
  IFS=: read -r bond _ bond_options _ <<EOF
$1
EOF
  modprobe -q bonding max_bonds=0
  ip link add name "$bond" type bond || return
  for option in miimon=100 $(echo "$bond_options" | tr , ' '); do
    for value in $(echo "${option#*=}" | tr ';' ' '); do
      [ "${option%%=*}" != arp_ip_target ] || value=+${value#+}
      echo "$value" >"/sys/class/net/$bond/bonding/${option%%=*}" ||
        warn "custos-host: the kernel refuses the option $option of $bond"
    done
  done
}

# Masks the files that ask for DHCP on every card: ours, and the one that dracut 106 has. They cannot be
# removed, because systemd 256 and later make /usr read-only.
mask_default_networks() {
  for name in zz-custos-dhcp zzzz-dracut-default; do
    ln -sf /dev/null /etc/systemd/network/$name.network
  done
}

configure_networkd() {
  # Without ip=, these arguments would yield a file that matches every card and gives it no address.
  implied=
  getargs ip= >/dev/null || ! getargs nameserver= rd.route= rd.peerdns= >/dev/null || implied=ip=on
  # The generator's own unit reads only the kernel's arguments, and not /etc/cmdline.d.
  generated=/tmp/custos-network.generated
  # It refuses all arguments if a name server is in brackets.
  words="$(getcmdline | sed 's/nameserver=\[\([^]]*\)]/nameserver=\1/g') $implied"
  # shellcheck disable=SC2086 # one word for each argument
  (set -f; /usr/lib/systemd/systemd-network-generator --root=$generated -- $words) || {
    warn "custos-host: the network arguments are not valid, so DHCP is used; see dracut.cmdline(7)"
    return
  }
  mkdir -p /etc/systemd/network
  # check-boot compares the files as they are in the archive.
  [ -e /tmp/custos-network.packed ] || cp -r /etc/systemd/network /tmp/custos-network.packed
  cp -rn $generated/run/systemd/network/. /etc/systemd/network
  for argument in $(getargs bond=); do
    create_bond "$argument"
  done
  case " $(getargs ip= | tr '\n' ' ') " in
    *:* | *" off "* | *" none "*) mask_default_networks ;;
  esac
}

# Prints a resolv.conf with the name servers and search domains that systemd-networkd knows.
# Only the files of the single links have those from IPv6.
name_servers() {
  domains=
  for link in /run/systemd/netif/links/*; do
    [ -e "$link" ] || continue
    while IFS='=' read -r key values; do
      for value in $values; do
        case $key=$value in
          DNS=fe80:*%*) echo "nameserver $value" ;;
          DNS=fe80:*) echo "nameserver $value%${link##*/}" ;;
          DNS=*) echo "nameserver ${value%%#*}" ;;
          DOMAINS=*) domains="$domains $value" ;;
        esac
      done
    done <"$link"
  done
  [ -z "$domains" ] || echo "search$domains"
}

# Keeps /etc/resolv.conf current, unless systemd-resolved or the administrator provides it.
run_networkd() {
  [ ! -e /etc/resolv.conf ] && [ ! -e /usr/lib/systemd/systemd-resolved ] || return 0
  written=
  while sleep 1; do
    current=$(name_servers)
    [ "$current" != "$written" ] || continue
    echo "$current" >/etc/resolv.conf.new && mv /etc/resolv.conf.new /etc/resolv.conf && written=$current
  done
}

# ---- network-legacy -----------------------------------------------------------------------------

# dracut would try each card once, in the queue that also activates LVM, and then wait for it.
configure_legacy() {
  [ -e $ours ] || return 0
  rm -f /etc/udev/rules.d/90-net.rules "$hookdir"/initqueue/finished/wait-*.sh
}

# Tries once to configure an interface.
bring_up() {
  [ -e "/sys/class/net/$1" ] && [ ! -e "/tmp/net.$1.up" ] || return 0
  if getargs ip= bond= bridge= team= vlan= >/dev/null; then
    ifup "$1"
  elif iface_has_carrier "$1"; then
    ifup "$1"
    [ -e "/tmp/net.$1.up" ] || netroot=dhcp6 ifup "$1" # This makes ifup use DHCPv6.
  else
    warn "custos-host: $1 has no carrier"
  fi
}

# Keeps trying, because switches and DHCP servers may start later than this machine.
run_legacy() {
  [ -e $ours ] || return 0
  # shellcheck source=/dev/null
  . /lib/net-lib.sh
  ip link set dev lo up
  while :; do
    cards=$(interfaces)
    udevadm settle # A card cannot be renamed once it is up.
    for card in $cards; do
      bring_up "$card" &
      # For a bond, a bridge or a VLAN, ifup also configures other interfaces.
      ! getargs bond= bridge= team= vlan= >/dev/null || wait
    done
    wait
    sleep 2
  done
}

# ---- NetworkManager -----------------------------------------------------------------------------

# Creates the profiles as if rd.neednet=1 were given. They keep asking for DHCP.
configure_network_manager() {
  [ -e $ours ] || return 0
  # shellcheck source=/dev/null
  . /lib/nm-lib.sh
  echo rd.neednet=1 rd.net.timeout.dhcp=infinity >/etc/cmdline.d/00-custos.conf
  nm_generate_connections
  rm /etc/cmdline.d/00-custos.conf
}

# ---- all of them --------------------------------------------------------------------------------

configure() {
  # network-legacy writes this file by itself if there are several ip= arguments.
  rm -f /etc/cmdline.d/dracut-neednet.conf
  [ -n "${netroot:-}" ] || getargbool 0 rd.neednet || getargs fcoe= >/dev/null || : >$ours
  [ ! -x /usr/lib/systemd/systemd-networkd ] || configure_networkd
  [ ! -e /sbin/dhclient-script ] || configure_legacy
  [ ! -e /lib/nm-lib.sh ] || configure_network_manager
}

# Removes the addresses and profiles, which would conflict with those of the system. A network that
# was configured for dracut itself is handed over to the system, as it is without Custos.
take_down() {
  [ -e $ours ] || return 0
  ! getargs ip= >/dev/null || grep -qs ip= /etc/cmdline.d/60-custos.conf || return 0
  for interface in $(interfaces); do
    if grep -qE '^DEVTYPE=(bond|bridge|vlan)$' "/sys/class/net/$interface/uevent"; then
      ip link delete dev "$interface"
    elif [ -e "/sys/class/net/$interface" ]; then
      ip address flush dev "$interface"
      ip link set dev "$interface" down
    fi
  done
  rm -rf /run/NetworkManager
}

case $1 in
  configure) configure ;;
  run)
    if [ -e /sbin/dhclient-script ]; then
      run_legacy
    elif [ -x /usr/lib/systemd/systemd-networkd ]; then
      run_networkd
    fi
    ;;
  stop) take_down ;;
  *)
    echo "custos-network: unknown step $1; expected configure, run or stop" >&2
    exit 64
    ;;
esac
exit 0
