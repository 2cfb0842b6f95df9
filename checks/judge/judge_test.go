// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"math/rand"
	"sort"
	"strings"
	"testing"
	"time"
)

// A history of clients that run at the same time, as a correct partition would answer. Every operation takes effect at a moment between call and return;
// one in ten writes gets no answer and takes effect later or never.
func goodHistory(seed int64, length int) []operation {
	random := rand.New(rand.NewSource(seed))
	type effect struct {
		at int64
		op *operation
	}
	var effects []effect
	var history []*operation
	for _, client := range []string{"plain", "idempotent", "reader", "offsets", "offset reader"} {
		now := int64(0)
		for i := 0; i < length; i++ {
			op := &operation{Client: client, Partition: "topic/0", Outcome: "ok", Offset: -1}
			now += 1 + random.Int63n(50)
			op.Call = now
			at := now + random.Int63n(40)
			now = at + random.Int63n(40)
			op.Return = now
			history = append(history, op)
			switch client {
			case "plain", "idempotent":
				op.Kind = "append"
				for m := 0; m <= random.Intn(3); m++ {
					op.Messages = append(op.Messages, fmt.Sprintf("%s-%d-%d", client, i, m))
				}
			case "offsets":
				op.Kind = "store"
				op.Offset = int64(i)
			case "offset reader":
				op.Kind = []string{"stored", "end"}[random.Intn(2)]
			default:
				op.Kind = "poll"
				op.Offset = random.Int63n(int64(i + 1))
			}
			if random.Intn(10) == 0 && (op.Kind == "append" || op.Kind == "store") {
				op.Outcome = []string{"unknown", "refused"}[random.Intn(2)]
				if op.Outcome == "refused" || random.Intn(2) == 0 {
					if client == "idempotent" {
						// It is repeated until it is confirmed.
						again := *op
						again.Call, again.Return, again.Outcome = now+1, now+20, "ok"
						now += 20
						history = append(history, &again)
						effects = append(effects, effect{again.Call + 5, &again})
					}
					continue
				}
				at = now + random.Int63n(500)
			}
			effects = append(effects, effect{at, op})
		}
	}
	end := int64(length)*200 + 1000
	for from := int64(0); from < int64(2*3*length); from += 50 {
		last := &operation{Client: "last", Kind: "poll", Partition: "topic/0", Outcome: "ok", Offset: from}
		last.Call, last.Return = end, end+10
		end += 20
		history = append(history, last)
		effects = append(effects, effect{last.Call, last})
	}
	sort.SliceStable(effects, func(i, j int) bool { return effects[i].at < effects[j].at })
	var log []string
	stored := int64(-1)
	for _, e := range effects {
		switch e.op.Kind {
		case "append":
			if e.op.Outcome == "ok" {
				e.op.Offset = int64(len(log))
			}
			log = append(log, e.op.Messages...)
		case "end":
			e.op.Offset = int64(len(log))
		case "store":
			stored = e.op.Offset
		case "stored":
			e.op.Offset = stored
		case "poll":
			if e.op.Offset < int64(len(log)) {
				e.op.Messages = append([]string{}, log[e.op.Offset:min(int64(len(log)), e.op.Offset+50)]...)
			}
		}
	}
	var all []operation
	for _, op := range history {
		all = append(all, *op)
	}
	return all
}

func TestAGoodHistoryIsAccepted(t *testing.T) {
	for seed := int64(0); seed < 50; seed++ {
		if v := judge(goodHistory(seed, 300), time.Minute); v.exitCode != accepted {
			t.Fatalf("seed %d: %s", seed, v.text)
		}
	}
}

// Returns a poll in the middle of the history that returned some messages, and which of all operations it is.
func somePoll(history []operation) int {
	found := 0
	for i, op := range history {
		if op.Client == "reader" && len(op.Messages) > 10 {
			found++
			if found == 50 {
				return i
			}
		}
	}
	panic("no such poll")
}

func TestABrokenHistoryIsRejected(t *testing.T) {
	broken := map[string]func(history []operation) []operation{
		"an acknowledged message is missing in a later read": func(history []operation) []operation {
			poll := &history[somePoll(history)]
			poll.Messages = append(append([]string{}, poll.Messages[:3]...), poll.Messages[4:]...)
			return history
		},
		"an acknowledged message is lost for good": func(history []operation) []operation {
			lost := ""
			for _, op := range history {
				if op.Client == "plain" && op.Outcome == "ok" && op.Offset > 200 && len(op.Messages) == 1 {
					lost = op.Messages[0]
					break
				}
			}
			for i := range history {
				op := &history[i]
				for m := range op.Messages {
					if op.Kind == "poll" && op.Messages[m] == lost {
						op.Messages = append(op.Messages[:m], op.Messages[m+1:]...)
						break
					}
				}
			}
			return history
		},
		"two messages are swapped": func(history []operation) []operation {
			m := history[somePoll(history)].Messages
			m[4], m[5] = m[5], m[4]
			return history
		},
		"a message is there twice": func(history []operation) []operation {
			m := history[somePoll(history)].Messages
			m[5] = m[4]
			return history
		},
		"bytes have changed": func(history []operation) []operation {
			history[somePoll(history)].Messages[5] += "?"
			return history
		},
		"a read after an acknowledged write does not see it": func(history []operation) []operation {
			for _, op := range history {
				if op.Client == "plain" && op.Outcome == "ok" && op.Offset > 200 {
					return append(history, operation{Client: "stale", Kind: "poll", Partition: op.Partition, Outcome: "ok",
						Call: op.Return + 1, Return: op.Return + 2, Offset: op.Offset})
				}
			}
			panic("no write")
		},
		"the end moves back": func(history []operation) []operation {
			for i := range history {
				if history[i].Kind == "end" && history[i].Offset > 200 {
					history[i].Offset -= 20
					return history
				}
			}
			panic("no end")
		},
		"a refused message is there": func(history []operation) []operation {
			for i := range history {
				if history[i].Client == "plain" && history[i].Outcome == "ok" && history[i].Offset > 200 {
					history[i].Outcome = "refused"
					return history
				}
			}
			panic("no write")
		},
		"a confirmation names the wrong offset": func(history []operation) []operation {
			for i := range history {
				if history[i].Client == "plain" && history[i].Outcome == "ok" && history[i].Offset > 200 {
					history[i].Offset++
					return history
				}
			}
			panic("no write")
		},
		"a stored offset moves back": func(history []operation) []operation {
			for i := range history {
				if history[i].Kind == "stored" && history[i].Offset > 100 {
					history[i].Offset -= 20
					return history
				}
			}
			panic("no stored offset")
		},
	}
	for name, breaks := range broken {
		breaks := breaks
		t.Run(name, func(t *testing.T) {
			for seed := int64(0); seed < 10; seed++ {
				v := judge(breaks(goodHistory(seed, 300)), time.Minute)
				if v.exitCode != rejected {
					t.Fatalf("seed %d: %s", seed, v.text)
				}
				if seed == 0 {
					t.Log(v.text)
				}
			}
		})
	}
}

func TestWithoutTimeOrWithAHoleThereIsNoVerdict(t *testing.T) {
	if v := judge(goodHistory(1, 300), 0); v.exitCode != unknown {
		t.Fatal(v.text)
	}
	history := []operation{{Kind: "append", Outcome: "ok", Return: 1, Messages: []string{"a"}, Offset: 7}}
	if v := judge(history, time.Minute); v.exitCode != unknown || !strings.Contains(v.text, "offset 0") {
		t.Fatal(v.text)
	}
}
