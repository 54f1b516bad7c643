# shellcheck shell=bash
# step NAME: prints the name of the next step, and the time since the script began.
step() { printf '\n=== %d:%02d %s\n' $((SECONDS / 60)) $((SECONDS % 60)) "$*" | tee -a "${steps:-/dev/null}"; }
