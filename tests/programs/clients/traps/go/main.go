// Runs the commands of the trap tests with franz-go, sarama or kafka-go: see ../README.md.
package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"time"
)

// settings are comparable, so that they can identify a producer.
type settings struct {
	Bootstrap, Topic, User, Password, Codec, Acks, Journal string
	ClientID                                               string `json:"client_id"`
	TransactionalID                                        string `json:"transactional_id"`
	TimeoutMs                                              int    `json:"timeout_ms"`
	Idempotent, Workaround                                 bool
}

func (s settings) timeout() time.Duration { return time.Duration(s.TimeoutMs) * time.Millisecond }

// sender produces one record, in a transaction of its own if the settings have a transactional id.
type sender func(value string) error

type library struct {
	newSender func(settings) (sender, error)
	read      func(s settings, deliver func(value []byte) (wantsMore bool)) error
	follow    func(s settings, deliver func(value []byte) (wantsMore bool)) error
}

var errUnsupported = errors.New("unsupported")

type command struct {
	Verb, Value string
	Settings    settings
}

var senders = map[settings]sender{}

func run(l library, c command) (values []string, err error) {
	switch c.Verb {
	case "read", "follow":
		consume := l.read
		if c.Verb == "follow" {
			consume = l.follow
		}
		journal, err := os.OpenFile(cmp.Or(c.Settings.Journal, os.DevNull), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
		if err != nil {
			return nil, err
		}
		defer journal.Close()
		err = consume(c.Settings, func(value []byte) bool {
			journal.WriteString(string(value) + "\n")
			values = append(values, string(value))
			return string(value) != c.Value
		})
		return values, err
	case "share":
		return franzShare(c.Settings)
	}
	if senders[c.Settings] == nil {
		if senders[c.Settings], err = l.newSender(c.Settings); err != nil {
			return nil, err
		}
	}
	return nil, senders[c.Settings](c.Value)
}

func main() {
	l := map[string]library{"franz-go": {franzSender, franzRead, franzFollow}, "sarama": {saramaSender, saramaRead, saramaFollow},
		"kafka-go": {kafkaGoSender, kafkaGoRead, kafkaGoFollow}}[os.Args[1]]
	for input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); ; {
		var c command
		if err := input.Decode(&c); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		if values, err := run(l, c); err != nil {
			output.Encode(map[string]any{"error": err.Error()})
		} else {
			output.Encode(map[string]any{"values": values})
		}
	}
}
