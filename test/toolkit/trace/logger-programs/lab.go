// One server of the run that loggers.real.test.ts describes, in a package with the names of a typical lab.
package main

import (
	"bytes"
	"encoding/gob"
	"os"
)

type RaftLog struct{}
type LogEntry struct{}
type Entry struct{}
type Log struct{}
type Logger struct{}
type State int
type Raft struct{}
type Clock struct{}
type Event struct{}
type any struct{}

const Debug = false

func min(a, b int) int { return a }
func max(a, b int) int { return b }

type Op struct {
	Key   *string
	Args  []int
	Data  []byte
	local int
}

type cycle struct{ Next *cycle }
type panics struct{}

func (panics) MarshalJSON() ([]byte, error) { panic("no JSON") }

func main() {
	name, key, loop := os.Args[1], "k", &cycle{}
	loop.Next = loop
	op := Op{&key, []int{}, []byte{}, 7}
	if name == "b" {
		var wire bytes.Buffer
		gob.NewEncoder(&wire).Encode(op)
		op = Op{}
		gob.NewDecoder(&wire).Decode(&op)
	}
	commands := []interface{}{nil, "\"é\\\n😀" + os.Args[2], map[string]int{"x": 1, "y": 2, "z": 3}, op, loop, panics{}}
	terms := []int{0, 1, 1, 1, 1, 1}
	trace := NewRaftLog(name)
	trace.SetVoters([]string{"a", "b"})
	if name == "a" {
		trace.Event("asks", nil, 1, "candidate", "a", 0, nil, 1)
		trace.EventWithCommands("leads", map[string]int{"a": 1, "b": 1}, 1, "leader", "a", 0, terms, 0, commands)
		trace.EventWithCommands("commits", map[string]int{"a": 2, "b": 2}, 1, "leader", "a", 5, terms, 0, commands)
		return
	}
	trace.Event("votes", map[string]int{"a": 1}, 1, "follower", "a", 0, nil, 1)
	trace.EventWithCommands("appends", map[string]int{"a": 2, "b": 1}, 1, "follower", "a", 0, terms, 0, commands)
	trace = NewFlotillaLogger(name)
	trace.SetVoters([]string{"a", "b"})
	trace.Event("starts", nil, 1, "follower", "a", 0, terms, 0)
}
