package raft

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"time"
)

// RaftLog writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to call it.
type RaftLog struct {
	process string
	file    *os.File
	clock   map[string]int
	voters  []any
}

func NewRaftLog(process any) *RaftLog {
	name, path := fmt.Sprint(process), fmt.Sprintf("raft-%v.jsonl", process)
	before, _ := os.ReadFile(path) // After a crash the file goes on, and so does the count of its events.
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	return &RaftLog{name, file, map[string]int{name: bytes.Count(before, []byte("\n"))}, nil}
}

// SetVoters needs your Raft's lock. It takes a slice of all voting servers, including this one, or two slices in a
// joint configuration.
func (l *RaftLog) SetVoters(voters ...any) {
	l.voters = voters
}

// Event needs your Raft's lock. It takes the clock that arrived, or nil, and returns the clock to send.
func (l *RaftLog) Event(text string, heard map[string]int, term int, role, votedFor any, commit int,
	log []int, first int) map[string]int {
	clock := map[string]int{l.process: l.clock[l.process] + 1}
	for _, known := range []map[string]int{l.clock, heard} {
		for process, count := range known {
			if count > clock[process] {
				clock[process] = count
			}
		}
	}
	l.clock = clock
	json.NewEncoder(l.file).Encode(map[string]any{"process": l.process, "event": text, "clock": clock,
		"time": time.Now().UnixMilli(), "term": term, "role": fmt.Sprint(role), "votedFor": votedFor,
		"commit": commit, "log": append([]int{}, log...), "first": first, "voters": l.voters})
	return clock
}
