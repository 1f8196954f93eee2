# shellcheck shell=bash
# Finds a compiler and the libraries, and builds in build/. For deploy/local and tests/run, which source this
# file after they have set $root to the top of the tree, and have defined `die MESSAGE`.
: "${root:?}"

readonly conda_environment=$root/build-conda
readonly megabytes_per_job=3000  # what the compiler needs for the largest piece

# --- finding the libraries ----------------------------------------------------------------------------------

# Whether the last run of CMake has found all that these PARTS need.
can_build() {
  local part
  for part in "$@"; do grep -qsx "$part" "$root/build/buildable-parts" || return 1; done
}

# Runs CMake, and fails if one of the PARTS lacks a library. Any other error of CMake ends the script.
configure() {
  local log=$root/build/configure.log options=()
  [[ $* != *dynamodb* ]] || options+=(-DGYRE_BUILD_DYNAMODB=ON)
  [[ $* != *http* ]] || options+=(-DGYRE_BUILD_HTTP=ON)
  [[ $* != *tests* ]] || options+=(-DGYRE_BUILD_TESTS=ON)
  mkdir -p "$root/build"
  rm -f "$root/build/buildable-parts"
  if cmake --preset release -S "$root" "${options[@]}" >"$log" 2>&1; then
    can_build "$@"
  elif can_build server; then
    cat "$log" >&2
    die "the build cannot be configured; what cmake said stands above"
  else
    forget_configuration
    return 1
  fi
}

# CMake remembers its compiler and libraries, and would mix them with those that are installed next.
forget_configuration() { rm -f "$root/build/"{CMakeCache.txt,build.ninja,buildable-parts}; }

# Whether the default compiler and CMake are new enough. apt has neither.
has_toolchain() {
  local compiler cmake
  compiler=$("${CXX:-c++}" -dumpversion 2>/dev/null) && cmake=$(cmake --version 2>/dev/null) || return 1
  ((${compiler%%.*} >= 16)) && printf '%s\n' "cmake version 4.4" "${cmake%%$'\n'*}" | sort --version-sort --check=quiet
}

# Installs the packages for PARTS, on a system that has apt.
install_by_apt() {
  local lists=("$root/deploy/packages")
  command -v apt-get >/dev/null && has_toolchain || return 1
  [[ $* != *dynamodb* && $* != *http* ]] || lists+=("$root/deploy/dynamodb-packages")
  [[ $* != *tests* ]] || lists+=("$root/tests/basic-packages")
  "$root/deploy/install-packages" "${lists[@]}"
}

# Creates the environment of deploy/environment.yml, unless it is there and up to date.
install_by_conda() {
  local tool file=$root/deploy/environment.yml log=$root/build/conda.log
  if [[ ! -f $conda_environment/environment.yml || $(<"$file") != "$(<"$conda_environment/environment.yml")" ]]; then
    # In a user's shell these are often functions, which a script does not see. The variables name the programs.
    tool=$(command -v micromamba "${MAMBA_EXE:-mamba}" "${CONDA_EXE:-conda}") || return 1
    echo "installing a compiler and the libraries from conda-forge into build-conda/ (2 GB)" >&2
    rm -rf "$conda_environment"
    if ! CONDA_ALWAYS_YES=true MAMBA_ALWAYS_YES=true "${tool%%$'\n'*}" env create --quiet \
      --prefix "$conda_environment" --file "$file" </dev/null >"$log" 2>&1; then
      tail -n 20 "$log" >&2
      die "the conda environment cannot be created; the end of $log stands above"
    fi
    cp "$file" "$conda_environment"  # last, so that an interrupted installation starts again
  fi
  if can_build server; then echo "build/ lacks libraries, so it is set up again with those of build-conda/" >&2; fi
  forget_configuration
  enter_environment "$conda_environment"
}

enter_environment() { export PATH=$1/bin:$PATH CMAKE_PREFIX_PATH=$1 CXX=$1/bin/g++; }

# A build stays with the conda environment that its compiler came from, whichever is active in this shell.
enter_environment_of_build() {
  local prefix
  [[ -f $root/build/CMakeCache.txt ]] || return 0
  prefix=$(sed -n 's|^CMAKE_CXX_COMPILER:[A-Z]*=\(.*\)/bin/[^/]*$|\1|p' "$root/build/CMakeCache.txt")
  if [[ -d $prefix/conda-meta ]]; then enter_environment "$prefix"; fi
}

# Leaves build/ configured for PARTS, which are among server, dynamodb, http and tests. May change $PATH.
prepare_build() {
  local installer installers=(install_by_conda install_by_apt)
  enter_environment_of_build
  if can_build "$@" && [[ ! $root/CMakePresets.json -nt $root/build/buildable-parts ]] &&
    ninja -C "$root/build" build.ninja >/dev/null 2>&1; then return; fi
  if configure "$@"; then return; fi

  if grep -qsE '^PRETTY_NAME="Debian GNU/Linux 1[23] ' /etc/os-release; then
    installers=(install_by_apt install_by_conda)
  fi
  for installer in "${installers[@]}"; do
    if "$installer" "$@" && configure "$@"; then return; fi
  done
  die "a compiler, a build tool or a library is missing; build/configure.log says which.
Install micromamba or conda, and run this command again: it then fetches everything, without root.
Or install GCC 16, CMake 4.4 and the libraries of deploy/environment.yml by other means."
}

# --- building -----------------------------------------------------------------------------------------------

# The available memory in MiB, or the limit of a container if that is less.
available_megabytes() {
  local megabytes limit
  megabytes=$(($(sed -n 's/^MemAvailable: *\([0-9]*\) kB/\1/p' /proc/meminfo) / 1024))
  while read -r limit; do
    if [[ $limit != max ]] && ((limit >> 20 < megabytes)); then megabytes=$((limit >> 20)); fi
  done < <(cat /sys/fs/cgroup/{memory.max,memory/memory.limit_in_bytes} 2>/dev/null)
  echo "$megabytes"
}

# One compiler for each core, as far as the memory allows.
build_jobs() {
  local cores fit
  cores=$(nproc)
  fit=$(($(available_megabytes) / megabytes_per_job))
  echo "${CMAKE_BUILD_PARALLEL_LEVEL:-$((fit < 1 ? 1 : fit < cores ? fit : cores))}"
}

# Builds TARGETS, with one short line for each step on stderr.
build_targets() {
  ninja -C "$root/build" gyre_generated >/dev/null 2>&1 || true  # the next command repeats any error
  NINJA_STATUS='[%f/%t, %e s] ' ninja -C "$root/build" -j "$(build_jobs)" "$@" 2>&1 |
    sed --unbuffered -E '/^ninja: (no work|Entering)|Re-checking globbed|Linking CXX static/d
      s/\.[0-9]+ s\]/ s]/; s|CXX object .*CMakeFiles/([A-Za-z0-9_-]+)\.dir/.*|\1|' >&2 ||
    die "the build failed; why stands above"
}
