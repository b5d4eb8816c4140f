# A current GCC and Moldau's dependencies from conda-forge. protozero must come from the system (docs/building.md).
channels: [conda-forge]
dependencies:
  - gxx_linux-64>=15
  - cmake
  - fmt
  - gmock
  - gtest
  - isa-l
  - krb5
  - libboost-devel
  - libcurl
  - libprotobuf=3.21
  - lz4-c
  - openssl
  - prometheus-cpp
  - pugixml
  - re2
  - snappy
  - xxhash
  - zlib
  - zstd
