// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"time"

	"github.com/anishathalye/porcupine"
)

// What a group knows of one message.
type lease struct {
	// The last claim that got it.
	claim string
	// The claim's lease began after its call, so it runs at least until then. 0 after a release.
	until int64
	done  bool
}

var leaseModel = porcupine.Model{
	Init: func() interface{} { return lease{} },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		now, op := state.(lease), input.(operation)
		switch op.Kind {
		case "claim":
			return !now.done && op.Return >= now.until, lease{claim: op.Claim, until: op.Call + op.Lease}
		case "release":
			if now.claim == op.Claim {
				now.until = 0
			}
			return true, now
		case "ack":
			return now.done || now.claim == op.Claim, lease{done: true}
		default:
			return true, lease{done: true}
		}
	},
}

func isOfLease(op operation) bool {
	return op.Kind == "claim" || op.Kind == "release" || op.Kind == "ack" || op.Kind == "dead"
}

// Each message is judged alone: it is never under two leases, only its last claim can acknowledge it, and then it does not come again.
func judgeLeases(history []operation, deadline time.Time) (verdict, int) {
	byMessage := map[string][]operation{}
	for _, op := range history {
		if op.Outcome != "refused" {
			for _, message := range op.Messages {
				one := op
				one.Messages = []string{message}
				byMessage[message] = append(byMessage[message], one)
			}
		}
	}
	uncertain := func(interface{}, []operation) (interface{}, bool) { return nil, false }
	for _, message := range sortedKeys(byMessage) {
		if v := check(leaseModel, byMessage[message], uncertain, fmt.Sprintf("the leases of %s", message), deadline); v.exitCode != accepted {
			return v, 0
		}
	}
	return verdict{accepted, ""}, len(byMessage)
}
