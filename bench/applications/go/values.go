package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
)

// Each value is a JSON object that starts with the record's number.
const (
	valuePrefix  = `{"id":"`
	numberDigits = 10
)

// Pregenerated payloads that follow the record number. There are enough that none repeats within a batch.
type values [4096]string

func newValues(valueBytes int) *values {
	random := rand.New(rand.NewPCG(1, 2))
	states := []string{"viewed", "ordered", "paid", "shipped", "returned"}
	const suffix = `],"note":"%s"}`
	capacity := valueBytes - len(valuePrefix) - numberDigits - len(fmt.Sprintf(suffix, ""))
	var all values
	for n := range all {
		text := fmt.Sprintf(`","session":"%016x","items":[`, random.Uint64())
		for comma := ""; ; comma = "," {
			item := fmt.Sprintf(`%s{"article":%d,"state":"%s","cents":%d}`,
				comma, random.IntN(100_000), states[random.IntN(len(states))], random.IntN(10_000))
			if len(text)+len(item) > capacity {
				break
			}
			text += item
		}
		all[n] = text + fmt.Sprintf(suffix, strings.Repeat(" ", capacity-len(text)))
	}
	return &all
}

func (all *values) numbered(number int) []byte {
	return fmt.Appendf(nil, "%s%0*d%s", valuePrefix, numberDigits, number, all[number%len(all)])
}

func numberOf(value []byte) int {
	number, err := strconv.Atoi(string(value[len(valuePrefix):][:numberDigits]))
	check(err)
	return number
}
