// SPDX-License-Identifier: Apache-2.0
// Bills the orders of a consumer group. Usage: go build worker.go && KEPTLOG_CLIENT_TOKEN=kpt_... ./worker GROUP_URL
// Without a token, it logs in with KEPTLOG_CLIENT_USERNAME and KEPTLOG_CLIENT_PASSWORD, which "keptlog dev" prints.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// bill is where your work goes. After a crash, the same event can come again.
func bill(data json.RawMessage) error {
	var job struct{ Order, Seconds int }
	if json.Unmarshal(data, &job) != nil || job.Order == 0 {
		return errors.New("not an order")
	}
	time.Sleep(time.Duration(job.Seconds) * time.Second)
	log.Println("billed order", job.Order)
	return nil
}

// post repeats a request until the server has decided, or until is done. It returns nil for no content, and for a claim that has expired.
func post(until context.Context, path string, body []byte) []byte {
	for client := (&http.Client{Timeout: 10 * time.Second}); until.Err() == nil; time.Sleep(time.Second) {
		request, err := http.NewRequest("POST", os.Args[1]+path, bytes.NewReader(body))
		if err != nil {
			log.Fatal(err)
		}
		if token := os.Getenv("KEPTLOG_CLIENT_TOKEN"); token != "" {
			request.Header.Set("Authorization", "Bearer "+token)
		} else {
			request.SetBasicAuth(os.Getenv("KEPTLOG_CLIENT_USERNAME"), os.Getenv("KEPTLOG_CLIENT_PASSWORD"))
		}
		reply, err := client.Do(request)
		if err != nil {
			log.Print(err)
			continue
		}
		text, err := io.ReadAll(reply.Body)
		reply.Body.Close()
		if status := reply.StatusCode; status == 200 && err == nil {
			return text
		} else if status == 204 || status == 409 {
			return nil
		} else if log.Println(status, string(text)); err == nil && status < 500 && status != 429 {
			os.Exit(1)
		}
	}
	return nil
}

// extend keeps the job from going to another worker while this one is busy with it.
func extend(until context.Context, path string, lease time.Duration) {
	for time.Sleep(lease / 3); post(until, path+"/extend", nil) != nil; {
		time.Sleep(lease / 3)
	}
}

func main() {
	forever := context.Background()
	stopping, _ := signal.NotifyContext(forever, syscall.SIGTERM, os.Interrupt)
	// A signal lets the claim and its job finish, so the wait is shorter than the 10 s that Docker allows.
	for stopping.Err() == nil {
		var claim struct {
			ID      string `json:"claim_id"`
			LeaseMs int64  `json:"lease_ms"`
			Events  []struct{ Data json.RawMessage }
		}
		if json.Unmarshal(post(stopping, "/claims?wait=5s", nil), &claim) != nil || len(claim.Events) == 0 {
			continue
		}
		busy, finish := context.WithCancel(forever)
		go extend(busy, "/claims/"+claim.ID, time.Duration(claim.LeaseMs)*time.Millisecond)
		if err := bill(claim.Events[0].Data); err != nil {
			reason, _ := json.Marshal(map[string]string{"reason": fmt.Sprintf("%.255s", err)})
			post(forever, "/claims/"+claim.ID+"/release", reason)
		} else {
			post(forever, "/claims/"+claim.ID+"/ack", nil)
		}
		finish()
	}
}
