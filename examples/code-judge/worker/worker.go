// Judges submissions, one after the other. Start as many workers as you like, and restart those that crash.
//
// usage: worker KAFKA NAME      a restarted worker must have the same name again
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
	timeLimit = 10 * time.Second // for programs that sleep; long, because a busy machine slows the others
	maxOutput = 64 << 10         // bytes; a program can print gigabytes in its second
)

func main() {
	stopping, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	client, err := kgo.NewClient(
		kgo.SeedBrokers(os.Args[1]),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics("submissions"),
		kgo.InstanceID(os.Args[2]),                     // after a crash, it gets its partitions back at once
		kgo.Balancers(kgo.RangeBalancer()),             // its plan is the same after a crash: nothing moves
		kgo.SessionTimeout(10*time.Second),             // a worker that does not come back is replaced then
		kgo.HeartbeatInterval(time.Second),             // by heartbeats, the others learn of a new worker
		kgo.DisableAutoCommit(),                        // a submission is committed when its verdict is written
		kgo.BlockRebalanceOnPoll(),                     // no partition moves while one of its submissions is judged
		kgo.RecordPartitioner(kgo.ManualPartitioner()), // the submitter has chosen the partition of its verdicts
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
	var answers []*kgo.Record
	var verdict string
	if tries := begin(ctx, client, submission); tries <= maxTries {
		verdict = judge(submission.Value)
	} else {
		verdict = fmt.Sprintf("given up, because %d workers crashed", maxTries)
		answers = append(answers, deadLetter(submission, verdict))
	}
	answers = append(answers, &kgo.Record{Topic: "verdicts", Partition: replyTo(submission), Key: submission.Key, Value: []byte(verdict)})
	check(client.ProduceSync(ctx, answers...).FirstErr())
	check(client.CommitRecords(ctx, submission))
}

// begin returns how many workers have begun this submission, this one included. The number is kept where it survives them:
// in the text that a group may store with a committed offset.
func begin(ctx context.Context, client *kgo.Client, submission *kgo.Record) int {
	committed, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	check(err)
	tries := 1
	if last, ok := committed.Lookup(submission.Topic, submission.Partition); ok && last.At == submission.Offset {
		before, _ := strconv.Atoi(last.Metadata)
		tries += before
	}
	note := strconv.Itoa(tries)
	check(client.CommitRecords(kgo.PreCommitFnContext(ctx, func(request *kmsg.OffsetCommitRequest) error {
		partition := &request.Topics[0].Partitions[0]
		partition.Offset, partition.Metadata = submission.Offset, &note // still to be done
		return nil
	}), submission))
	return tries
}

// judge runs a program that must add the numbers of its input.
func judge(program []byte) string {
	ctx, cancel := context.WithTimeout(context.Background(), timeLimit)
	defer cancel()
	command := exec.CommandContext(ctx, "prlimit", cpuLimit, "python3", "-c", string(program))
	command.Stdin = strings.NewReader("2 3\n")
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
	command.Cancel = func() error { return syscall.Kill(-command.Process.Pid, syscall.SIGKILL) } // with all its children
	command.WaitDelay = time.Second                                                              // if one has escaped and holds the output open
	var printed output
	command.Stdout = &printed
	err := command.Run()
	var failed *exec.ExitError
	switch {
	case ctx.Err() != nil || errors.As(err, &failed) && failed.Sys().(syscall.WaitStatus).Signal() == syscall.SIGXCPU:
		return "time limit exceeded"
	case failed != nil:
		return "runtime error"
	case err != nil:
		log.Fatal(err) // the judge's own fault, such as a missing interpreter
	case string(bytes.TrimSpace(printed)) != "5":
		return "wrong answer"
	}
	return "accepted"
}

// output keeps the beginning of what a program prints.
type output []byte

func (kept *output) Write(printed []byte) (int, error) {
	*kept = append(*kept, printed[:min(len(printed), maxOutput-len(*kept))]...)
	return len(printed), nil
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
		log.Fatal(err) // whoever restarts the worker sees it
	}
}
