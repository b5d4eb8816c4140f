// Judges submissions one at a time. Start any number of workers, and restart those that crash.
//
// usage: worker KAFKA NAME      a restarted worker must reuse its name
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	group     = "judges"
	maxTries  = 3
	cpuLimit  = "--cpu=1:2"      // seconds until SIGXCPU, and until SIGKILL
	timeLimit = 10 * time.Second // wall-clock limit for programs that sleep; generous, to allow for a busy machine
	maxOutput = 64 << 10         // bytes; a program can print gigabytes within its CPU limit
)

func main() {
	stopping, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(os.Args[1]),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics("submissions"),
		kgo.InstanceID(os.Args[2]),                     // static membership: regain the partitions right after a crash
		kgo.Balancers(kgo.RangeBalancer()),             // deterministic, so no partitions move after a crash
		kgo.SessionTimeout(10*time.Second),             // a worker that stays down this long is removed from the group
		kgo.HeartbeatInterval(time.Second),             // members learn of a rebalance through heartbeats
		kgo.DisableAutoCommit(),                        // commit only after the verdict has been produced
		kgo.BlockRebalanceOnPoll(),                     // no rebalance while a submission is being judged
		kgo.RecordPartitioner(kgo.ManualPartitioner()), // the submitter chooses the verdict's partition
	)
	check(err)
	defer client.CloseAllowingRebalance()
	for {
		fetches := client.PollRecords(stopping, 1)
		if stopping.Err() != nil {
			return
		}
		check(fetches.Err())
		fetches.EachRecord(func(submission *kgo.Record) { handle(client, submission) })
		client.AllowRebalance()
	}
}

func handle(client *kgo.Client, submission *kgo.Record) {
	ctx := context.Background()
	var verdict string
	if tries := recordAttempt(ctx, client, submission); tries <= maxTries {
		verdict = judge(submission.Value)
	} else {
		verdict = fmt.Sprintf("gave up after %d workers crashed", maxTries)
		// Wait for the acknowledgment: records for different partitions arrive in any order, even from one call.
		check(client.ProduceSync(ctx, deadLetter(submission, verdict)).FirstErr())
	}
	reply := &kgo.Record{Topic: "verdicts", Partition: replyTo(submission), Key: submission.Key, Value: []byte(verdict)}
	check(client.ProduceSync(ctx, reply).FirstErr())
	check(client.CommitRecords(ctx, submission))
}

// recordAttempt returns the number of attempts at this submission, including this one. The count is stored in the
// committed offset's metadata, so it survives worker crashes.
func recordAttempt(ctx context.Context, client *kgo.Client, submission *kgo.Record) int {
	committed, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	check(err)
	tries := 1
	if last, ok := committed.Lookup(submission.Topic, submission.Partition); ok && last.At == submission.Offset {
		before, _ := strconv.Atoi(last.Metadata)
		tries += before
	}
	metadata := strconv.Itoa(tries)
	check(client.CommitRecords(kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		partition := &request.Topics[0].Partitions[0]
		partition.Offset, partition.Metadata = submission.Offset, &metadata // not processed yet
		return nil
	}), submission))
	return tries
}

// judge runs a program that must print the sum of the numbers in its input.
func judge(program []byte) string {
	ctx, cancel := context.WithTimeout(context.Background(), timeLimit)
	defer cancel()
	command := exec.CommandContext(ctx, "prlimit", cpuLimit, "python3", "-c", string(program))
	command.Stdin = strings.NewReader("2 3\n")
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) } // including its children
	command.WaitDelay = time.Second                                                              // in case an escaped child holds stdout open
	var stdout output
	command.Stdout = &stdout
	err := command.Run()
	var exitErr *exec.ExitError
	switch {
	case ctx.Err() != nil || errors.As(err, &exitErr) && exitErr.Sys().(syscall.WaitStatus).Signal() == syscall.SIGXCPU:
		return "time limit exceeded"
	case exitErr != nil:
		return "runtime error"
	case err != nil:
		log.Fatal(err) // an error in the judge itself, such as a missing interpreter
	case string(bytes.TrimSpace(stdout)) != "5":
		return "wrong answer"
	}
	return "accepted"
}

// output keeps the first maxOutput bytes that a program prints.
type output []byte

func (out *output) Write(stdout []byte) (int, error) {
	*out = append(*out, stdout[:min(len(stdout), maxOutput-len(*out))]...)
	return len(stdout), nil
}

func replyTo(submission *kgo.Record) int32 {
	for _, header := range submission.Headers {
		if header.Key == "reply-to" {
			partition, _ := strconv.Atoi(string(header.Value))
			return int32(partition)
		}
	}
	return 0
}

func deadLetter(submission *kgo.Record, reason string) *kgo.Record {
	origin := fmt.Sprintf("%s-%d at offset %d", submission.Topic, submission.Partition, submission.Offset)
	return &kgo.Record{
		Topic: "submissions.dead", Key: submission.Key, Value: submission.Value,
		Headers: append(submission.Headers, kgo.RecordHeader{Key: "reason", Value: []byte(reason)}, kgo.RecordHeader{Key: "origin", Value: []byte(origin)}),
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err) // the supervisor restarts the worker
	}
}
