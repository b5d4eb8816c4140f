# A current GCC and Moldau's dependencies from conda-forge. protozero must come from the system (docs/building.md).
channels: [conda-forge]
dependencies:
  - gxx_linux-64>=16
  - cmake>=4.4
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
  - python>=3.14
  - re2
  - snappy
  - xxhash
  - zlib
  - zstd
