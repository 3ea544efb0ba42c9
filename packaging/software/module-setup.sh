#!/bin/bash
# dracut: makes the kernel measure all code, after `custos-host software on`.
# shellcheck disable=SC2154,SC2034 # dracut sets and reads these variables

check() {
  [ -z "${IN_KDUMP:-}" ] && [ -e "$dracutsysrootdir/etc/apt/apt.conf.d/05custos-software" ]
}

install() {
  local policy=/usr/libexec/custos-software/policy-1 init=$initdir/init next
  do_strip=no # A stripped program would differ from its package.
  inst_multiple mount
  inst_script $policy
  inst_script "$moddir/before-init.sh" /usr/libexec/custos-software/before-init
  # /init is a link to systemd, or a script of dracut or of the module custos.
  if [ -L "$init" ]; then
    next=$(readlink "$init")
    rm "$init"
    printf '#!/bin/sh\nexec /%s "$@"\n' "${next#/}" >"$init"
    chmod 755 "$init"
  fi
  sed -i '1a /usr/libexec/custos-software/before-init' "$init"
}
