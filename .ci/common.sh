# shellcheck shell=bash
# Shared by .ci/run and .ci/full, which source it in the root of the checkout.

timings=$(mktemp -d)
touch "$timings/phases" "$timings/classes"
phase_name=

# Records the time of the current phase, and of the test classes that have run in it.
end_phase() {
  [ -n "$phase_name" ] || return 0
  printf '%6d s  %s\n' $((SECONDS - phase_start)) "$phase_name" >>"$timings/phases"
  find . -path '*/target/surefire-reports/TEST-*.xml' -not -path '*/target/*/target/*' -newer "$timings/start" \
    -exec grep -h -m 1 '<testsuite ' {} + |
    sed -n "s/.* name=\"\([^\"]*\)\".* time=\"\([0-9]*\).*/\2 \1 ($phase_name)/p" >>"$timings/classes" || true
}

# phase NAME: ends the current phase and starts the next.
phase() {
  end_phase
  phase_name=$1
  phase_start=$SECONDS
  touch "$timings/start"
  echo "==> $1"
}

print_timings() {
  end_phase
  echo "Slowest test classes:"
  sort -rn "$timings/classes" | awk 'NR <= 20 { time = $1; $1 = ""; printf "%6d s %s\n", time, $0 }'
  echo "Phases:"
  cat "$timings/phases"
  printf '%6d s  Total\n' $SECONDS
  rm -r "$timings"
}
trap print_timings EXIT

# Installs conda-forge's newest build of a program into target/NAME.
install_from_conda_forge() {
  local conda
  if ! conda=$(command -v micromamba || command -v conda); then
    echo "Neither micromamba nor conda is installed"
    return 1
  fi
  "$conda" create -q -y -p "$PWD/target/$1" --override-channels -c conda-forge "$1"
}
