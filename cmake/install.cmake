# `cmake --install BUILD --prefix PREFIX`, with DESTDIR for packages: programs, units, users,
# configuration, manual. PREFIX counts as it is when installing, not as it was when configuring.
install(TARGETS custos custos-coordinator custos-host custos-kubernetes custos-node custos-transit
  DESTINATION bin)
if(CMAKE_LIBRARY_ARCHITECTURE)
  install(TARGETS cryptsetup-token-custos-volume DESTINATION lib/${CMAKE_LIBRARY_ARCHITECTURE}/cryptsetup)
else()
  install(TARGETS cryptsetup-token-custos-volume DESTINATION lib64/cryptsetup)
endif()
install(PROGRAMS packaging/systemd/custos-volumes-generator DESTINATION lib/systemd/system-generators)
install(PROGRAMS packaging/proxmox/custos-hook DESTINATION share/custos/proxmox)
install(TARGETS measured-boot DESTINATION libexec/custos)
install(PROGRAMS demo/demo.py DESTINATION libexec/custos RENAME demo)
file(GLOB demo CONFIGURE_DEPENDS demo/*.py)
list(REMOVE_ITEM demo "${CMAKE_CURRENT_SOURCE_DIR}/demo/demo.py")
install(FILES ${demo} DESTINATION libexec/custos)
install(PROGRAMS vm/custos-vm DESTINATION libexec/custos-vm)
file(GLOB vm CONFIGURE_DEPENDS vm/*.py)
install(FILES ${vm} DESTINATION libexec/custos-vm)
# So that the custos-host of a build finds it, too.
file(MAKE_DIRECTORY "${CMAKE_BINARY_DIR}/libexec")
file(CREATE_LINK "${CMAKE_SOURCE_DIR}/vm" "${CMAKE_BINARY_DIR}/libexec/custos-vm" SYMBOLIC)
install(FILES packaging/initramfs/functions DESTINATION libexec/custos-initramfs)
install(PROGRAMS packaging/initramfs/hook DESTINATION share/initramfs-tools/hooks RENAME custos)
install(PROGRAMS packaging/initramfs/fetch-root-keys DESTINATION libexec/custos-initramfs)
install(PROGRAMS packaging/initramfs/stop-network
  DESTINATION share/initramfs-tools/scripts/init-bottom RENAME custos-network)
foreach(stage init-top local-top local-bottom init-bottom)
  install(PROGRAMS packaging/initramfs/${stage} DESTINATION share/initramfs-tools/scripts/${stage}
    RENAME custos)
endforeach()
foreach(stage local-top panic)
  install(PROGRAMS packaging/initramfs/before-prompt
    DESTINATION share/initramfs-tools/scripts/${stage} RENAME custos-end)
endforeach()
install(DIRECTORY packaging/dracut/ DESTINATION lib/dracut/modules.d/60custos USE_SOURCE_PERMISSIONS)
install(PROGRAMS packaging/software/policy-1 DESTINATION libexec/custos-software)
install(PROGRAMS packaging/software/initramfs-hook DESTINATION share/initramfs-tools/hooks RENAME custos-software)
install(PROGRAMS packaging/software/module-setup.sh packaging/software/before-init.sh
  DESTINATION lib/dracut/modules.d/99custos-software)
install(DIRECTORY docs/ DESTINATION share/doc/custos)
install(FILES CHANGELOG.md DESTINATION share/doc/custos)
install(FILES packaging/examples/trust.yaml DESTINATION share/doc/custos/examples)
install(DIRECTORY packaging/ansible packaging/cloud-init DESTINATION share/custos)
install(FILES packaging/monitoring/custos.rules.yml packaging/monitoring/custos-dashboard.json
  DESTINATION share/custos/monitoring)
install(SCRIPT cmake/install_services.cmake)
install(CODE "set(emulator ${CMAKE_CROSSCOMPILING_EMULATOR})")
install(SCRIPT cmake/install_manual.cmake)
