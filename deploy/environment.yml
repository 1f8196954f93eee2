# What deploy/local and tests/run need, from conda-forge: for Linux systems that lack these libraries.
# Both commands create this environment by themselves. docs/operating/install.md says when.
name: gyre
channels:
  - conda-forge
  - nodefaults
dependencies:
  # Build tools
  - binutils
  - ccache
  - cmake>=4.4
  - gxx>=16
  - ninja
  - pkg-config
  # The SDK
  - libabseil
  - libgrpc
  - libprotobuf
  - openssl
  - xxhash
  # gyred, gyre and gyre-dynamodb
  - cli11
  - cpp-httplib
  - isa-l
  - jemalloc
  - libboost-devel
  - libcurl
  - libedit
  - libiconv
  - libsqlite
  - nlohmann_json
  - prometheus-cpp
  - pugixml
  - rocksdb=11.8  # the newest tested release: see deploy/cmake/LIBRARIES.md
  - spdlog
  - tomlplusplus
  - utfcpp
  - zlib
  - zstd
  # Tests
  - gmock
  - grpcio
  - gtest
  - protobuf
  - python>=3.11
  - pyyaml
  - rapidcheck
