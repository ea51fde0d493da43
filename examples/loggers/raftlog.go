package raft

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/ioutil"
	"os"
	"time"
)

// FlotillaLogger writes what your Raft does to raft-NAME.jsonl, which Flotilla's lab plays. README.md says how to
// call it. This file joins your package, so it uses only Go 1.15 and avoids the names that a Raft lab is likely to have.
type FlotillaLogger struct {
	process string
	file    *os.File
	clock   map[string]int
	voters  []interface{}
}

// NewFlotillaLogger opens the file of one server, given its name or number.
func NewFlotillaLogger(process interface{}) *FlotillaLogger {
	name, path := fmt.Sprint(process), fmt.Sprintf("raft-%v.jsonl", process)
	before, _ := ioutil.ReadFile(path) // After a restart, append to the file and resume its event count.
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		panic(err)
	}
	return &FlotillaLogger{name, file, map[string]int{name: bytes.Count(before, []byte("\n"))}, nil}
}

// NewRaftLog is the earlier name of NewFlotillaLogger. Delete it if your package has a NewRaftLog of its own.
func NewRaftLog(process interface{}) *FlotillaLogger { return NewFlotillaLogger(process) }

// SetVoters needs your Raft's lock. It takes a slice of all voting servers, including this one, or two slices in a
// joint configuration.
func (l *FlotillaLogger) SetVoters(voters ...interface{}) {
	l.voters = voters
}

// Event needs your Raft's lock. It takes the clock that arrived, or nil, and returns the clock to send.
func (l *FlotillaLogger) Event(text string, heard map[string]int, term int, role, votedFor interface{}, commit int,
	log []int, first int) map[string]int {
	return l.EventWithCommands(text, heard, term, role, votedFor, commit, log, first, nil)
}

// EventWithCommands is Event with the command of each entry in log. The command of a dummy entry must be nil.
func (l *FlotillaLogger) EventWithCommands(text string, heard map[string]int, term int, role, votedFor interface{},
	commit int, log []int, first int, commands []interface{}) map[string]int {
	clock := map[string]int{l.process: l.clock[l.process] + 1}
	for _, known := range []map[string]int{l.clock, heard} {
		for process, count := range known {
			if count > clock[process] {
				clock[process] = count
			}
		}
	}
	l.clock = clock
	entries := make([]interface{}, len(log))
	for i, entryTerm := range log {
		entries[i] = entryTerm
		if i >= len(commands) {
			continue
		}
		if command := l.canonical(commands[i]); command != nil {
			entries[i] = map[string]interface{}{"term": entryTerm, "command": command}
		}
	}
	json.NewEncoder(l.file).Encode(map[string]interface{}{"process": l.process, "event": text, "clock": clock,
		"time": time.Now().UnixNano() / 1e6, "term": term, "role": fmt.Sprint(role), "votedFor": votedFor,
		"commit": commit, "log": entries, "first": first, "voters": l.voters})
	return clock
}

// canonical returns a value that is encoded alike for equal commands, or nil if the command has no JSON form.
func (l *FlotillaLogger) canonical(command interface{}) (value interface{}) {
	defer func() { _ = recover() }() // A command's own MarshalJSON method can panic.
	encoded, err := json.Marshal(command)
	if err != nil {
		return nil
	}
	// Decoding turns structs into maps, whose keys the encoder sorts.
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	var decoded interface{}
	if decoder.Decode(&decoded) != nil {
		return nil
	}
	return l.withoutEmpty(decoded)
}

// withoutEmpty treats empty values as nil, because gob delivers a leader's empty slice to its followers as nil.
func (l *FlotillaLogger) withoutEmpty(value interface{}) interface{} {
	switch typed := value.(type) {
	case string: // A []byte is encoded as a string.
		if typed == "" {
			return nil
		}
	case []interface{}:
		for i, item := range typed {
			typed[i] = l.withoutEmpty(item)
		}
		if len(typed) == 0 {
			return nil
		}
	case map[string]interface{}:
		for key, item := range typed {
			if l.withoutEmpty(item) == nil {
				delete(typed, key)
			}
		}
		if len(typed) == 0 {
			return nil
		}
	}
	return value
}
