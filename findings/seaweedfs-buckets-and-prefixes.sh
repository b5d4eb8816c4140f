#!/usr/bin/env bash
# Expected, as on Amazon S3: a PUT into a bucket that does not exist fails with NoSuchBucket, and a listing has a common
# prefix only while some key starts with it.
#
# Observed with SeaweedFS 4.18: the PUT of an administrator creates the bucket, so a mistyped name goes unnoticed. After
# the last object below a prefix is deleted, a listing with a delimiter still returns the prefix.
#
# Requires micromamba and curl. Uses ports 19100 to 19103 and 29100 to 29103 on 127.0.0.1. Fails if SeaweedFS behaves
# differently.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -rf "$folder" /tmp/seaweedfs-*-grpc-2910[0-3].sock' EXIT

micromamba create -q -y -p "$folder/programs" -c conda-forge seaweedfs=4.18 >/dev/null
mkdir data
AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret programs/bin/weed server -dir=data -ip=127.0.0.1 -ip.bind=127.0.0.1 \
  -s3 -s3.port=19100 -master.port=19101 -volume.port=19102 -filer.port=19103 -s3.port.iceberg=0 -master.telemetry=false \
  -s3.localSocket=s3.socket -filer.localSocket=filer.socket -volume.max=100 -master.volumeSizeLimitMB=64 >log 2>&1 &

s3() { # METHOD PATH OPTIONS...
  curl -s --noproxy '*' --aws-sigv4 aws:amz:us-east-1:s3 --user key:secret -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
    -X "$1" "http://127.0.0.1:19100/$2" "${@:3}"
}
expect() { # WHAT SEEN EXPECTED
  echo "$1: $2"
  [[ $2 == "$3" ]] || { echo "expected: $3" >&2; exit 1; }
}
for _ in {1..60}; do s3 PUT first --fail >/dev/null && s3 PUT first/ready --fail -d x >/dev/null && break; sleep 1; done

expect "GET from a missing bucket" "$(s3 GET mistyped/a/object | grep -oP '(?<=<Code>)\w+')" NoSuchBucket
expect "PUT into it" "$(s3 PUT mistyped/a/object -d x -o /dev/null -w '%{http_code}')" 200
s3 DELETE mistyped/a/object --fail
expect "keys after DELETE" "$(s3 GET 'mistyped?list-type=2' | grep -c '<Key>a/object' || true)" 0
s3 PUT mistyped/b/object -d x --fail
s3 DELETE mistyped/b/object --fail
expect "prefix after DELETE" "$(s3 GET 'mistyped?delimiter=%2F&list-type=2' | grep -o '<Prefix>b/</Prefix>')" '<Prefix>b/</Prefix>'
