# Run by `cmake --install`. Service units name the installed programs and their configuration; a
# configuration that is there already stays: it is its administrator's.
set(source "${CMAKE_CURRENT_LIST_DIR}/../packaging")
set(root "$ENV{DESTDIR}")
set(prefix "${CMAKE_INSTALL_PREFIX}")
# As GNUInstallDirs has it.
if(prefix STREQUAL "/usr")
  set(etc "/etc")
else()
  set(etc "${prefix}/etc")
endif()

# A copy in which files are where this installation has them.
function(install_text from to)
  file(READ "${source}/${from}" text)
  string(REPLACE "/usr/bin/" "${prefix}/bin/" text "${text}")
  string(REPLACE "/usr/libexec/" "${prefix}/libexec/" text "${text}")
  string(REPLACE "/usr/share/" "${prefix}/share/" text "${text}")
  string(REPLACE "/etc/custos/" "${etc}/custos/" text "${text}")
  message(STATUS "Installing: ${root}${to}")
  file(WRITE "${root}${to}" "${text}")
endfunction()

foreach(program node coordinator host)
  install_text("systemd/custos-${program}.sysusers" "${prefix}/lib/sysusers.d/custos-${program}.conf")
endforeach()

foreach(program node coordinator host kubernetes transit)
  install_text("systemd/custos-${program}.service"
    "${prefix}/lib/systemd/system/custos-${program}.service")
  set(configuration "${etc}/custos/${program}.toml")
  if(EXISTS "${root}${configuration}")
    message(STATUS "Kept: ${root}${configuration}")
  else()
    install_text("config/custos-${program}.toml" "${configuration}")
  endif()
endforeach()

foreach(unit initramfs/custos-refresh-root.service initramfs/custos-refresh-root.timer
    systemd/custos-refresh-volumes.service systemd/custos-refresh-volumes.timer systemd/custos-zfs-import@.service
    systemd/custos-zfs.service systemd/custos-backup.service systemd/custos-backup.timer systemd/custos-backup-watch.service
    software/custos-software.service software/custos-software.timer vm/custos-vm.service)
  get_filename_component(name "${unit}" NAME)
  install_text("${unit}" "${prefix}/lib/systemd/system/${name}")
endforeach()

# Kernel packages and libvirt look for hooks only in the system's own folders.
if(prefix STREQUAL "/usr")
  foreach(folder initramfs/post-update.d kernel/postinst.d kernel/postrm.d)
    file(INSTALL DESTINATION "/etc/${folder}" TYPE PROGRAM FILES "${source}/hooks/zzz-custos-host")
  endforeach()
  file(INSTALL DESTINATION /usr/lib/kernel/install.d TYPE PROGRAM FILES "${source}/hooks/99-zz-custos-host.install")
  file(INSTALL DESTINATION /etc/libvirt/hooks/qemu.d TYPE PROGRAM FILES "${source}/vm/custos")
endif()
