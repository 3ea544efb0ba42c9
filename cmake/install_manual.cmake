# Run by `cmake --install`: man pages and completion, which the installed programs print.
set(programs "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/bin")
set(share "$ENV{DESTDIR}${CMAKE_INSTALL_PREFIX}/share")
# SOURCE_DATE_EPOCH where it is set, as by Debian's tools.
string(TIMESTAMP date "%Y-%m-%d" UTC)
unset(ENV{CUSTOS_CONFIG})

function(print to)
  message(STATUS "Installing: ${to}")
  get_filename_component(folder "${to}" DIRECTORY)
  file(MAKE_DIRECTORY "${folder}")
  execute_process(COMMAND ${emulator} ${ARGN} OUTPUT_FILE "${to}" COMMAND_ERROR_IS_FATAL ANY)
endfunction()

print("${share}/man/man1/custos.1" "${programs}/custos" --print-manual "${date}")
foreach(program custos-coordinator custos-host custos-kubernetes custos-node custos-transit)
  print("${share}/man/man8/${program}.8" "${programs}/${program}" --print-manual "${date}")
endforeach()
foreach(program custos custos-host)
  print("${share}/bash-completion/completions/${program}" "${programs}/${program}" completion bash)
  print("${share}/fish/vendor_completions.d/${program}.fish" "${programs}/${program}" completion fish)
  print("${share}/zsh/vendor-completions/_${program}" "${programs}/${program}" completion zsh)
endforeach()
