// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"
	"time"
)

func TestLeases(t *testing.T) {
	at := func(kind, claim string, call int64) operation {
		return operation{Kind: kind, Claim: claim, Call: call, Return: call + 1, Lease: 100, Outcome: "ok", Messages: []string{"m"}}
	}
	for name, c := range map[string]struct {
		want    int
		history []operation
	}{
		"again after the lease":   {accepted, []operation{at("claim", "a", 0), at("claim", "b", 100), at("ack", "b", 110), at("ack", "a", 120)}},
		"again after a release":   {accepted, []operation{at("claim", "a", 0), at("release", "a", 10), at("claim", "b", 20)}},
		"a late acknowledgement":  {accepted, []operation{at("claim", "a", 0), at("ack", "a", 500)}},
		"two leases":              {rejected, []operation{at("claim", "a", 0), at("claim", "b", 50)}},
		"a stale release frees":   {rejected, []operation{at("claim", "a", 0), at("claim", "b", 100), at("release", "a", 110), at("claim", "c", 120)}},
		"a stale worker counts":   {rejected, []operation{at("claim", "a", 0), at("claim", "b", 100), at("ack", "a", 110)}},
		"again after it was done": {rejected, []operation{at("claim", "a", 0), at("ack", "a", 10), at("claim", "b", 500)}},
	} {
		if got := judge(c.history, time.Minute); got.exitCode != c.want {
			t.Errorf("%s: %s", name, got.text)
		}
	}
}
