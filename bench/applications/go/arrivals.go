package main

import (
	"log"
	"slices"
	"sync/atomic"
	"time"
)

// arrivals tracks when each record reached one consumer, or was acknowledged.
type arrivals struct {
	name  string
	times []time.Duration // indexed by record number; 0 until the record arrives
	count atomic.Int64
}

func newArrivals(name string, records int) *arrivals {
	return &arrivals{name: name, times: make([]time.Duration, records)}
}

func (a *arrivals) add(value []byte) {
	number := numberOf(value)
	if a.times[number] != 0 {
		log.Fatalf("%s: record %d is duplicated", a.name, number)
	}
	a.times[number] = now()
	a.count.Add(1)
}

func (a *arrivals) waitFor(records int) {
	for deadline := now() + timeout; a.count.Load() < int64(records); time.Sleep(10 * time.Millisecond) {
		if now() > deadline {
			log.Fatalf("%s: record %d is lost; %d of %d have arrived", a.name, slices.Index(a.times, 0), a.count.Load(), records)
		}
	}
}

func (a *arrivals) latencies(plan *schedule) (all []time.Duration) {
	for number := plan.firstMeasured; number < plan.records; number++ {
		all = append(all, a.times[number]-plan.due(number))
	}
	return all
}

// Returns the arrivals per second between two times.
func (a *arrivals) rate(from, to time.Duration) float64 {
	count := 0.0
	for _, at := range a.times {
		if from <= at && at < to {
			count++
		}
	}
	return count / (to - from).Seconds()
}

func percentileMs(latencies []time.Duration, percent int) float64 {
	slices.Sort(latencies)
	return latencies[len(latencies)*percent/100].Seconds() * 1000
}
