// Three members of hashicorp/raft with its default batching, its in-memory store, and its in-memory transport,
// which passes messages without encoding them.
package main

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"../workload"
	"github.com/hashicorp/raft"
)

// counter is a state machine that adds up the sizes of its commands, and returns no result.
type counter struct{ bytes atomic.Int64 }

func (c *counter) Apply(entry *raft.Log) interface{} {
	c.bytes.Add(int64(len(entry.Data)))
	return nil
}

// The first snapshot is due after two minutes, which no run reaches.
func (c *counter) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("unexpected snapshot") }
func (c *counter) Restore(io.ReadCloser) error         { return errors.New("unexpected snapshot") }

type group struct {
	leader   *raft.Raft
	machines []*counter
}

func (g *group) Commit(count, inFlight int) {
	var next atomic.Int64
	var clients sync.WaitGroup
	clients.Add(inFlight)
	for client := 0; client < inFlight; client++ {
		go func() {
			defer clients.Done()
			for next.Add(1) <= int64(count) {
				workload.Must(g.leader.Apply(workload.NewCommand(), 0).Error())
			}
		}()
	}
	clients.Wait()
	for !g.isInStep() {
		time.Sleep(5 * time.Millisecond)
	}
}

func (g *group) isInStep() bool {
	applied := g.AppliedBytes()
	return applied[0] == applied[1] && applied[1] == applied[2]
}

func (g *group) AppliedBytes() (applied []int) {
	for _, machine := range g.machines {
		applied = append(applied, int(machine.bytes.Load()))
	}
	return applied
}

func main() {
	var transports []*raft.InmemTransport
	var voters raft.Configuration
	for _, id := range []string{"a", "b", "c"} {
		// The default timeout of 50 ms is meant for tests, and expires on a busy machine.
		address, transport := raft.NewInmemTransportWithTimeout(raft.ServerAddress(id), 5*time.Second)
		for _, other := range transports {
			transport.Connect(other.LocalAddr(), other)
			other.Connect(address, transport)
		}
		transports = append(transports, transport)
		voters.Servers = append(voters.Servers, raft.Server{ID: raft.ServerID(id), Address: address})
	}
	g := &group{}
	var members []*raft.Raft
	for i, transport := range transports {
		config := raft.DefaultConfig()
		config.LocalID = voters.Servers[i].ID
		// A leader steps down after 1 s without a quorum, like Flotilla's. The default of 500 ms expires on a busy machine.
		config.LeaderLeaseTimeout = time.Second
		config.LogOutput = io.Discard
		store, snapshots, machine := raft.NewInmemStore(), raft.NewDiscardSnapshotStore(), &counter{}
		workload.Must(raft.BootstrapCluster(config, store, store, snapshots, transport, voters))
		member, err := raft.NewRaft(config, machine, store, store, snapshots, transport)
		workload.Must(err)
		members = append(members, member)
		g.machines = append(g.machines, machine)
	}
	for ; g.leader == nil; time.Sleep(5 * time.Millisecond) {
		for _, member := range members {
			if member.VerifyLeader().Error() == nil {
				g.leader = member
			}
		}
	}
	workload.Run(g)
}
