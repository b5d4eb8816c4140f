#!/usr/bin/env bash
# Expected: a time.Time in UTC that is written as an Avro `date` is read back as the same calendar day.
#
# Observed with github.com/hamba/avro 2.31.0: this holds only from 1970 on. An earlier time after midnight, such as a
# time of birth, becomes the following day, without an error. The encoder divides the Unix time by the length of a day,
# which rounds negative numbers up.
#
# Requires Go. Fails if the library behaves differently.
set -euo pipefail
folder=$(mktemp -d)
cd "$folder"
trap 'rm -rf "$folder"' EXIT

printf 'module finding\n\ngo 1.24.0\n\nrequire github.com/hamba/avro/v2 v2.31.0\n' >go.mod
cat >main.go <<'GO'
package main

import (
	"fmt"
	"log"
	"time"

	"github.com/hamba/avro/v2"
)

func main() {
	schema := avro.MustParse(`{"type": "int", "logicalType": "date"}`)
	for _, year := range []int{1970, 1969} {
		written := time.Date(year, 7, 20, 8, 0, 0, 0, time.UTC)
		var read time.Time
		bytes, err := avro.Marshal(schema, written)
		if err != nil || avro.Unmarshal(schema, bytes, &read) != nil {
			log.Fatal("the round trip failed")
		}
		fmt.Println(written.Format(time.RFC3339), "is read as", read.Format(time.DateOnly))
	}
}
GO
go run -mod=mod . | tee seen
diff - seen <<'TEXT'
1970-07-20T08:00:00Z is read as 1970-07-20
1969-07-20T08:00:00Z is read as 1969-07-21
TEXT
