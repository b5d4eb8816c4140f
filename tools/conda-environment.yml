# A current GCC and Moldau's dependencies from conda-forge. Only protozero must come from the system (docs/building.md).
channels: [conda-forge]
dependencies:
  - gxx_linux-64>=15
  - cmake
  - cli11
  - fmt
  - gmock
  - gtest
  - isa-l
  - krb5
  - libboost-devel
  - libcurl
  - lz4-c
  - openssl
  - prometheus-cpp
  - pugixml
  - re2
  - snappy
  - spdlog>=1.15
  - xxhash
  - zlib
  - zstd
