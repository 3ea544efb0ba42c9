#!/bin/sh
# Runs a compiler command after it has removed the precompiled header that the command writes. Otherwise
# ccache takes the old file for an input. GCC never writes the same header twice, so fresh clones and
# package builds would then find none of this build's objects in the cache.
set -eu
for argument; do
  case $argument in *.gch) rm -f -- "$argument" ;; esac
done
exec "$@"
