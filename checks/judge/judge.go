// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"
)

// An operation of a client, one line of the history. Times are nanoseconds of one clock.
type operation struct {
	Client string `json:"client"`
	// "append", "poll", "end" (how many messages there are), "store" and "stored" (a consumer's offset).
	// For the messages of a group: "claim", "release", "ack" and "dead" (they became dead letters).
	Kind      string `json:"kind"`
	Partition string `json:"partition"`
	Call      int64  `json:"call"`
	Return    int64  `json:"return"`
	// "ok"; for an append or a store also "unknown" (it may take effect at any later time, or never) or "refused" (it must not).
	Outcome string `json:"outcome"`
	// Name and checksum of each message that was sent or returned. An append that is repeated until it is confirmed takes effect once.
	Messages []string `json:"messages,omitempty"`
	// Where the messages are, how many there are, or what was stored. -1: the answer did not say, or nothing is stored.
	Offset int64 `json:"offset"`
	// The id of a claim, and the nanoseconds of its lease.
	Claim string `json:"claim,omitempty"`
	Lease int64  `json:"lease,omitempty"`
}

func read(source io.Reader) ([]operation, error) {
	var history []operation
	lines := json.NewDecoder(bufio.NewReader(source))
	for {
		var op operation
		if err := lines.Decode(&op); err == io.EOF {
			return history, nil
		} else if err != nil {
			return nil, fmt.Errorf("operation %d: %w", len(history)+1, err)
		}
		history = append(history, op)
	}
}

type verdict struct {
	exitCode int
	text     string
}

const (
	accepted = 0
	rejected = 1
	unknown  = 2
)

// Partitions are independent of each other, and so are messages and consumer offsets.
func judge(history []operation, timeout time.Duration) verdict {
	deadline := time.Now().Add(timeout)
	logs := map[string][]operation{}
	registers := map[string][]operation{}
	var ofLeases []operation
	for _, op := range history {
		if isOfLease(op) {
			ofLeases = append(ofLeases, op)
		} else if op.Kind == "store" || op.Kind == "stored" {
			registers[op.Partition] = append(registers[op.Partition], op)
		} else {
			logs[op.Partition] = append(logs[op.Partition], op)
		}
	}
	for _, name := range sortedKeys(logs) {
		ops, hole := settleAppends(logs[name])
		if hole >= 0 {
			return verdict{unknown, fmt.Sprintf("no verdict: nobody has read offset %d of %s", hole, name)}
		}
		if v := check(logModel, ops, logAfter, "the messages of "+name, deadline); v.exitCode != accepted {
			return v
		}
	}
	for _, name := range sortedKeys(registers) {
		ops := settleStores(registers[name])
		if v := check(registerModel, ops, registerAfter, "the consumer offset of "+name, deadline); v.exitCode != accepted {
			return v
		}
	}
	v, leased := judgeLeases(ofLeases, deadline)
	if v.exitCode != accepted {
		return v
	}
	return verdict{accepted, fmt.Sprintf("accepted %d partitions and %d consumers, and the leases of %d messages", len(logs), len(registers), leased)}
}

func sortedKeys(of map[string][]operation) []string {
	var keys []string
	for key := range of {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

// Decides for each append of unknown outcome whether it took effect, and where: its messages are unique, so the reads tell. It happened before the first
// of these reads ended. An append that no read has seen changes nothing for anybody, so it is left out. This keeps the search short and does not change
// its result. Returns an offset that must have a message which neither a read nor a confirmation has shown, or -1.
func settleAppends(history []operation) ([]operation, int64) {
	type sighting struct{ offset, time int64 }
	seen := map[string]sighting{}
	shown := map[int64]bool{}
	for _, op := range history {
		if op.Kind != "poll" {
			continue
		}
		for i, message := range op.Messages {
			shown[op.Offset+int64(i)] = true
			if first, ok := seen[message]; !ok || op.Return < first.time {
				seen[message] = sighting{op.Offset + int64(i), op.Return}
			}
		}
	}
	var settled []operation
	appends := map[string]*operation{}
	var order []string
	for _, op := range history {
		if op.Kind != "append" {
			settled = append(settled, op)
			continue
		}
		if op.Outcome == "refused" {
			continue
		}
		batch := op.Messages[0]
		known, ok := appends[batch]
		if !ok {
			op := op
			appends[batch] = &op
			order = append(order, batch)
			continue
		}
		known.Call = min(known.Call, op.Call)
		if known.Outcome == "unknown" && op.Outcome == "ok" {
			known.Outcome, known.Return, known.Offset = op.Outcome, op.Return, op.Offset
		}
	}
	end := int64(0)
	for _, batch := range order {
		op := appends[batch]
		if op.Outcome == "unknown" {
			op.Return, op.Offset = math.MaxInt64, -1
		}
		for i, message := range op.Messages {
			if first, ok := seen[message]; ok {
				op.Return = max(op.Call, min(op.Return, first.time))
				if op.Offset < 0 {
					op.Offset = first.offset - int64(i)
				}
			}
		}
		if op.Offset < 0 && op.Outcome == "unknown" {
			continue
		}
		if op.Offset >= 0 {
			for i := range op.Messages {
				shown[op.Offset+int64(i)] = true
			}
			end = max(end, op.Offset+int64(len(op.Messages)))
		}
		settled = append(settled, *op)
	}
	for offset := int64(0); offset < end; offset++ {
		if !shown[offset] {
			return nil, offset
		}
	}
	return settled, -1
}

// The same for stored offsets. Each value is stored once.
func settleStores(history []operation) []operation {
	seen := map[int64]int64{}
	for _, op := range history {
		if op.Kind == "stored" {
			if first, ok := seen[op.Offset]; !ok || op.Return < first {
				seen[op.Offset] = op.Return
			}
		}
	}
	var settled []operation
	for _, op := range history {
		if op.Outcome == "refused" {
			continue
		}
		if op.Outcome == "unknown" {
			first, ok := seen[op.Offset]
			if !ok {
				continue
			}
			op.Return = max(op.Call, first)
		}
		settled = append(settled, op)
	}
	return settled
}

// Fewer operations than this are not worth a search of their own.
const chunkSize = 1000

// Searches an order of the operations that the model allows. The search needs memory in proportion to the square of their number, so the history is cut at
// moments when nothing was in progress and the state is certain.
//
// after returns the state after these operations, if there is only one.
func check(
	model porcupine.Model,
	history []operation,
	after func(before interface{}, chunk []operation) (interface{}, bool),
	what string,
	deadline time.Time,
) verdict {
	sort.SliceStable(history, func(i, j int) bool { return history[i].Call < history[j].Call })
	state := model.Init()
	begin, busy := 0, int64(math.MinInt64)
	for i, op := range history {
		busy = max(busy, op.Return)
		last := i == len(history)-1
		if !last && (i-begin < chunkSize || busy >= history[i+1].Call) {
			continue
		}
		chunk := history[begin : i+1]
		next, certain := after(state, chunk)
		if !last && !certain {
			continue
		}
		before := state
		model.Init = func() interface{} { return before }
		left := time.Until(deadline)
		if left <= 0 {
			return verdict{unknown, "no verdict: no time left for " + what}
		}
		switch porcupine.CheckOperationsTimeout(model, operations(chunk), left) {
		case porcupine.Unknown:
			return verdict{unknown, "no verdict: time ran out at " + what}
		case porcupine.Illegal:
			return verdict{rejected, "REJECTED " + what + explain(model, chunk)}
		}
		begin, state = i+1, next
	}
	return verdict{accepted, ""}
}

func operations(chunk []operation) []porcupine.Operation {
	var all []porcupine.Operation
	for _, op := range chunk {
		all = append(all, porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	return all
}

// Names the operation at which the longest possible order ends.
func explain(model porcupine.Model, chunk []operation) string {
	_, info := porcupine.CheckOperationsVerbose(model, operations(chunk), time.Minute)
	longest := map[string]bool{}
	for _, partition := range info.PartialLinearizationsOperations() {
		for _, order := range partition {
			if len(order) > len(longest) {
				longest = map[string]bool{}
				for _, op := range order {
					longest[describe(op.Input.(operation))] = true
				}
			}
		}
	}
	var stuck *operation
	for i, op := range chunk {
		if !longest[describe(op)] && (stuck == nil || op.Return < stuck.Return) {
			stuck = &chunk[i]
		}
	}
	if stuck == nil {
		return ""
	}
	return fmt.Sprintf(": %d operations fit, then this one does not: %s", len(longest), describe(*stuck))
}

func describe(op operation) string {
	text, err := json.Marshal(op)
	if err != nil {
		panic(err)
	}
	return string(text)
}

// A list of messages that is never changed, so that the search can go back to any earlier one. jump leads far back, so that any offset is found in few steps.
type messages struct {
	length     int64
	message    string
	hash       uint64
	prev, jump *messages
}

var empty = func() *messages {
	list := &messages{}
	list.prev, list.jump = list, list
	return list
}()

func (list *messages) with(message string) *messages {
	jump := list
	if list.length-list.jump.length == list.jump.length-list.jump.jump.length {
		jump = list.jump.jump
	}
	hash := list.hash
	for i := 0; i < len(message); i++ {
		hash = (hash ^ uint64(message[i])) * 1099511628211
	}
	return &messages{list.length + 1, message, hash*31 + 1, list, jump}
}

func (list *messages) withAll(batch []string) *messages {
	for _, message := range batch {
		list = list.with(message)
	}
	return list
}

func (list *messages) first(length int64) *messages {
	for list.length > length {
		if list.jump.length >= length {
			list = list.jump
		} else {
			list = list.prev
		}
	}
	return list
}

// An append adds its messages at the end and returns where they are. A poll returns messages from its offset on, not necessarily all, but at least one if
// there is one.
var logModel = porcupine.Model{
	Init: func() interface{} { return empty },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		log, op := state.(*messages), input.(operation)
		switch op.Kind {
		case "append":
			if op.Offset >= 0 && op.Offset != log.length {
				return false, log
			}
			return true, log.withAll(op.Messages)
		case "end":
			return log.length == op.Offset, log
		default:
			if len(op.Messages) == 0 {
				return log.length <= op.Offset, log
			}
			end := op.Offset + int64(len(op.Messages))
			if log.length < end {
				return false, log
			}
			there := log.first(end)
			for i := len(op.Messages) - 1; i >= 0; i-- {
				if there.message != op.Messages[i] {
					return false, log
				}
				there = there.prev
			}
			return true, log
		}
	},
	Equal: func(a, b interface{}) bool {
		return a.(*messages).length == b.(*messages).length && a.(*messages).hash == b.(*messages).hash
	},
	Hash: func(state interface{}) uint64 { return state.(*messages).hash },
}

// All appends have an offset, so there is one order.
func logAfter(before interface{}, chunk []operation) (interface{}, bool) {
	var appends []operation
	for _, op := range chunk {
		if op.Kind == "append" {
			if op.Offset < 0 {
				return nil, false
			}
			appends = append(appends, op)
		}
	}
	sort.Slice(appends, func(i, j int) bool { return appends[i].Offset < appends[j].Offset })
	log := before.(*messages)
	for _, op := range appends {
		log = log.withAll(op.Messages)
	}
	return log, true
}

var registerModel = porcupine.Model{
	Init: func() interface{} { return int64(-1) },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		op := input.(operation)
		if op.Kind == "store" {
			return true, op.Offset
		}
		return state == op.Offset, state
	},
	Hash: func(state interface{}) uint64 { return uint64(state.(int64)) },
}

// Certain if the last operation is a read, and it was alone.
func registerAfter(_ interface{}, chunk []operation) (interface{}, bool) {
	last := chunk[len(chunk)-1]
	if last.Kind != "stored" {
		return nil, false
	}
	for _, op := range chunk[:len(chunk)-1] {
		if op.Return >= last.Call {
			return nil, false
		}
	}
	return last.Offset, true
}

func min(a, b int64) int64 {
	if a < b {
		return a
	}
	return b
}

func max(a, b int64) int64 {
	if a > b {
		return a
	}
	return b
}
