# Writes the source file `output`, which holds a stripped copy of `module`.
set(copy "${output}.so")
file(COPY_FILE "${module}" "${copy}")
file(RPATH_REMOVE FILE "${copy}")
execute_process(COMMAND "${strip}" "${copy}" COMMAND_ERROR_IS_FATAL ANY)
# For compiler caches, which do not see what the assembler includes.
file(SHA1 "${copy}" digest)
file(WRITE "${output}" "asm(R\"(
  /* ${digest} */
  .pushsection .leasehold_module, \"a\"
  .globl leasehold_module, leasehold_module_size
  .balign 16
leasehold_module_size:
  .long 1f - leasehold_module
  .balign 16
leasehold_module:
  .incbin \"${copy}\"
1:
  .popsection
)\");
")
