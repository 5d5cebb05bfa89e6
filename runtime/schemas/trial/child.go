package trial

import (
	"encoding/gob"
	"fmt"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"syscall"
	"time"

	"github.com/penstockio/penstock/runtime/schemas"
)

const childName = "penstock-schema-trial"

// The exit codes of a child. With exitInvalid and exitFailed it prints the reason.
const (
	exitInvalid = 10 + iota
	exitTooMuchMemory
	exitFailed
)

// input is what a child reads.
type input struct {
	Type         schemas.Type
	Text         string
	Dependencies []schemas.Dependency
	Limits       limits
}

func init() {
	if len(os.Args) == 1 && os.Args[0] == childName {
		runChild()
		os.Exit(0)
	}
}

func runChild() {
	var in input
	if err := gob.NewDecoder(os.Stdin).Decode(&in); err != nil {
		exit(exitFailed, err)
	}
	cpu := syscall.Rlimit{Cur: in.Limits.Seconds, Max: in.Limits.Seconds}
	if err := syscall.Setrlimit(syscall.RLIMIT_CPU, &cpu); err != nil {
		exit(exitFailed, err)
	}
	go watchMemory(in.Limits.Bytes)

	defer func() {
		if p := recover(); p != nil {
			exit(exitInvalid, p)
		}
	}()
	parsed, err := Parse(in.Type, in.Text, in.Dependencies)
	if err != nil {
		exit(exitInvalid, err)
	}

	// The worker makes these forms, too.
	_, _ = parsed.Canonical(), parsed.Normalized()
}

func exit(code int, reason any) {
	fmt.Printf("%.5000v", reason)
	os.Exit(code)
}

// watchMemory ends the process when it has more memory than the limit. The kernel's limits would not do: they count
// addresses, of which Go reserves far more than it uses.
func watchMemory(limit uint64) {
	debug.SetMemoryLimit(int64(limit / 4 * 3)) // so that garbage does not count
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	for range time.Tick(2 * time.Millisecond) {
		metrics.Read(samples)
		if samples[0].Value.Uint64()-samples[1].Value.Uint64() > limit {
			os.Exit(exitTooMuchMemory)
		}
	}
}
