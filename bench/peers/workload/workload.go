// Package workload is the part of the peers benchmark that the Go drivers share. It mirrors ../flotilla.ts.
package workload

import (
	"flag"
	"fmt"
	"log"
	"runtime"
	"syscall"
)

var (
	warmUp       = flag.Int("warm-up", 0, "commands before the measurement")
	commands     = flag.Int("commands", 0, "measured commands")
	inFlight     = flag.Int("in-flight", 0, "commands that are proposed and not yet applied by the leader")
	commandBytes = flag.Int("command-bytes", 0, "size of a command")
)

// Group is three members with an elected leader.
type Group interface {
	// Commit proposes count new commands on the leader, and returns when all members have applied them.
	Commit(count, inFlight int)
	// AppliedBytes returns, for each member, the total size of the commands that it has applied.
	AppliedBytes() []int
}

// Run prints the processor time of all threads per command, in microseconds.
func Run(group Group) {
	flag.Parse()
	for i := 0; i < 2; i++ {
		group.Commit(*warmUp/2, *inFlight)
		runtime.GC()
	}
	before := processorMicroseconds()
	group.Commit(*commands, *inFlight)
	spent := processorMicroseconds() - before
	for _, applied := range group.AppliedBytes() {
		if expected := (*warmUp + *commands) * *commandBytes; applied != expected {
			log.Fatalf("a member applied %d bytes instead of %d", applied, expected)
		}
	}
	fmt.Println(spent / float64(*commands))
}

// Must ends the process if there is an error.
func Must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// NewCommand allocates a command, as a client does for each proposal.
func NewCommand() []byte {
	return make([]byte, *commandBytes)
}

func processorMicroseconds() float64 {
	var usage syscall.Rusage
	Must(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1000
}
