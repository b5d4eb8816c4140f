package main

import (
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// How long the load runs before the measured window.
const leadInSeconds = 1

var programStart = time.Now()

func now() time.Duration { return time.Since(programStart) }

// An open-loop send schedule. It does not depend on responses, so a stall counts against every record that it delays.
type schedule struct {
	records        int
	firstScheduled int // earlier records are warm-up
	firstMeasured  int
	start          time.Duration
	interval       time.Duration // between records
	tick           time.Duration // records in the same tick are sent together
	isCutShort     atomic.Bool
}

func newSchedule(o options) *schedule {
	interval := time.Duration(float64(time.Second) / o.Rate)
	first := 10 * o.Producers
	for _, partitions := range o.Topics {
		first += 4 * int(partitions) // with random keys, this reaches 98% of the partitions
	}
	return &schedule{
		records:        first + int(o.Rate*(leadInSeconds+o.Seconds)),
		firstScheduled: first,
		firstMeasured:  first + int(o.Rate*leadInSeconds),
		interval:       interval,
		tick:           max(interval, time.Millisecond),
	}
}

func (s *schedule) due(number int) time.Duration {
	return s.start + (time.Duration(number-s.firstScheduled) * s.interval).Truncate(s.tick)
}

// Calls send for each record when it is due. Uses a timerfd, because Go's own timers may fire a millisecond late, which
// would count as latency.
func (s *schedule) run(send func(number int)) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK)
	check(err)
	timer := os.NewFile(uintptr(fd), "timer")
	defer timer.Close()
	tick := unix.NsecToTimespec(s.tick.Nanoseconds())
	s.start = now()
	check(unix.TimerfdSettime(fd, 0, &unix.ItimerSpec{Interval: tick, Value: tick}, nil))
	var expirations [8]byte
	for number := s.firstScheduled; number < s.records; number++ {
		for now() < s.due(number) {
			_, err := timer.Read(expirations[:])
			check(err)
		}
		if s.isCutShort.Load() {
			s.records = number
			return
		}
		send(number)
	}
}
