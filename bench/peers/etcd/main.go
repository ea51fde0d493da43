// Three RawNodes of etcd's raft, which one goroutine drives in turn, as ../three-cores.ts drives Flotilla's core. The
// log is in memory, messages are not encoded, and all commands that are due are proposed in one call.
package main

import (
	"io"
	"log"

	"../workload"
	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

type member struct {
	node            *raft.RawNode
	storage         *raft.MemoryStorage
	inbox           []pb.Message
	commands, bytes int
}

// The member with id N is at position N-1. The first is the leader.
type group []*member

// turn lets each member process its messages and its output. It returns whether any member had output.
func (g group) turn() (isBusy bool) {
	for _, m := range g {
		for _, message := range m.inbox {
			workload.Must(m.node.Step(message))
		}
		m.inbox = m.inbox[:0]
		for m.node.HasReady() {
			isBusy = true
			ready := m.node.Ready()
			workload.Must(m.storage.Append(ready.Entries))
			if !raft.IsEmptyHardState(ready.HardState) {
				workload.Must(m.storage.SetHardState(ready.HardState))
			}
			for _, message := range ready.Messages {
				g[message.To-1].inbox = append(g[message.To-1].inbox, message)
			}
			for i := range ready.CommittedEntries {
				if entry := &ready.CommittedEntries[i]; entry.Type == pb.EntryNormal && len(entry.Data) > 0 {
					m.commands++
					m.bytes += len(entry.Data)
				}
			}
			m.node.Advance(ready)
		}
	}
	return isBusy
}

func (g group) settle() {
	for g.turn() {
	}
}

func (g group) Commit(count, inFlight int) {
	leader := g[0]
	before := leader.commands
	for proposed := 0; proposed < count; g.turn() {
		end := leader.commands - before + inFlight
		if end > count {
			end = count
		}
		if end == proposed {
			continue
		}
		entries := make([]pb.Entry, end-proposed)
		for i := range entries {
			entries[i].Data = workload.NewCommand()
		}
		workload.Must(leader.node.Step(pb.Message{Type: pb.MsgProp, From: 1, Entries: entries}))
		proposed = end
	}
	g.settle()
}

func (g group) AppliedBytes() (applied []int) {
	for _, m := range g {
		applied = append(applied, m.bytes)
	}
	return applied
}

func main() {
	var g group
	for id := uint64(1); id <= 3; id++ {
		storage := raft.NewMemoryStorage()
		voters := pb.ConfState{Voters: []uint64{1, 2, 3}}
		workload.Must(storage.ApplySnapshot(pb.Snapshot{Metadata: pb.SnapshotMetadata{Index: 1, Term: 1, ConfState: voters}}))
		node, err := raft.NewRawNode(&raft.Config{
			ID: id, ElectionTick: 10, HeartbeatTick: 1, Storage: storage,
			// The limits that the etcd server sets.
			MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 512,
			Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
		})
		workload.Must(err)
		g = append(g, &member{node: node, storage: storage})
	}
	workload.Must(g[0].node.Campaign())
	g.settle()
	workload.Run(g)
}
