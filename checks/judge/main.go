// SPDX-License-Identifier: Apache-2.0

// Judge reads a history of client operations and decides with Porcupine whether a log per partition, a register per consumer and a lease per
// claimed message can explain it.
//
//	judge [-timeout 5m] history.jsonl
//
// The exit code is 0 if they can, 1 if they cannot, and 2 if there is no verdict, because time ran out or the history is incomplete.
package main

import (
	"flag"
	"fmt"
	"os"
	"time"
)

func main() {
	timeout := flag.Duration("timeout", 5*time.Minute, "how long to search before giving up")
	flag.Parse()
	if flag.NArg() != 1 {
		fmt.Fprintln(os.Stderr, "usage: judge [-timeout 5m] history.jsonl")
		os.Exit(2)
	}
	file, err := os.Open(flag.Arg(0))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	defer file.Close()
	history, err := read(file)
	if err != nil {
		fmt.Fprintln(os.Stderr, flag.Arg(0)+":", err)
		os.Exit(2)
	}
	began := time.Now()
	verdict := judge(history, *timeout)
	fmt.Printf("judge: %s; %d operations in %.1f s\n", verdict.text, len(history), time.Since(began).Seconds())
	os.Exit(verdict.exitCode)
}
