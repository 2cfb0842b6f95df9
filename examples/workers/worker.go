// SPDX-License-Identifier: Apache-2.0
// Bills the orders of a consumer group. Usage: KEPTLOG_CLIENT_TOKEN=kpt_... go run worker.go GROUP_URL
package main

import (
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"
)

// post repeats a request until the server has decided, and says whether it has read a reply. 409 means that the claim has expired.
func post(path, body string, into any) bool {
	group := strings.Replace(os.Args[1], "://", "://worker:"+os.Getenv("KEPTLOG_CLIENT_TOKEN")+"@", 1)
	for client := (&http.Client{Timeout: 30 * time.Second}); ; time.Sleep(time.Second) {
		reply, err := client.Post(group+path, "application/json", strings.NewReader(body))
		if err != nil {
			log.Print(err)
			continue
		}
		text, err := io.ReadAll(reply.Body)
		reply.Body.Close()
		if status := reply.StatusCode; status < 300 || status == 409 {
			return status == 200 && err == nil && json.Unmarshal(text, into) == nil
		} else if log.Println(status, string(text)); status < 500 && status != 429 {
			os.Exit(1)
		}
	}
}

func main() {
	for {
		var claim struct {
			ID     string `json:"claim_id"`
			Events []struct{ Data any }
		}
		if !post("/claims?wait=20s", "", &claim) || len(claim.Events) == 0 {
			continue
		} else if job, _ := claim.Events[0].Data.(map[string]any); job["order"] == nil {
			post("/claims/"+claim.ID+"/release", `{"reason": "not an order"}`, new(any))
		} else {
			log.Println("billed order", job["order"]) // Your work goes here. After a crash, the same event can come again.
			post("/claims/"+claim.ID+"/ack", "", new(any))
		}
	}
}
