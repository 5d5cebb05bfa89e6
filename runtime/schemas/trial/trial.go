package trial

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"

	"github.com/penstockio/penstock/runtime/internal/avro"
	"github.com/penstockio/penstock/runtime/internal/protobuf"
	"github.com/penstockio/penstock/runtime/schemas"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

// limits are what a child may use.
type limits struct {
	Seconds uint64 // of CPU time
	Bytes   uint64
}

// childLimits is a variable for tests.
var childLimits = limits{Seconds: 5, Bytes: 256 << 20}

const (
	maxUntriedSize = 2 << 10 // bytes of a schema and its dependencies that are too few to matter
	maxTrialTime   = time.Minute
)

// Parse parses a schema of any type in this process.
func Parse(t schemas.Type, text string, dependencies []schemas.Dependency) (schemas.Parsed, error) {
	switch t {
	case schemas.Avro:
		return avro.Parse(text, dependencies)
	case schemas.JSON:
		return jsonschema.Parse(text, dependencies)
	case schemas.Protobuf:
		return protobuf.Parse(text, dependencies)
	}
	return nil, fmt.Errorf("the type %.100q is unknown", t)
}

// Run parses a schema in a child process, unless it is small or ctx has no user. The error has the code InvalidSchema
// or SchemaTooLarge if the schema is at fault. After any error the caller must not parse the schema. The caller holds a
// place, see [TakePlace].
func Run(ctx context.Context, s schemas.Schema, dependencies []schemas.Dependency) error {
	size := len(s.Text)
	for _, d := range dependencies {
		size += len(d.Name) + len(d.Text)
	}
	if UserOf(ctx) == "" || size <= maxUntriedSize {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, maxTrialTime)
	defer cancel()
	output, err := runProcess(ctx, input{s.Type, s.Text, dependencies, childLimits})
	if err == nil {
		return nil
	}

	if ended, hasEnded := errors.AsType[*exec.ExitError](err); hasEnded {
		const advice = "make it smaller or simpler, or let a super user register it"
		used := ended.UserTime() + ended.SystemTime()
		switch {
		case ended.ExitCode() == exitInvalid:
			return schemas.Errorf(schemas.InvalidSchema, "Invalid schema of type %s: %s", s.Type, output)
		case ended.ExitCode() == exitTooMuchMemory:
			return schemas.Errorf(schemas.SchemaTooLarge,
				"Parsing the schema takes more than %d MiB of memory: %s", childLimits.Bytes>>20, advice)
		case used.Seconds() > 0.8*float64(childLimits.Seconds): // the kernel counts in ticks for the limit
			return schemas.Errorf(schemas.SchemaTooLarge,
				"Parsing the schema takes more than %d seconds of CPU time: %s", childLimits.Seconds, advice)
		}
	}
	if ctx.Err() != nil {
		return schemas.Errorf(schemas.StoreTimedOut, "Parsing the schema has not ended; try again later: %v", ctx.Err())
	}
	return schemas.Errorf(schemas.StoreFailed,
		"The worker must be able to start its own executable to parse the schema, but that has failed: %v %s", err, output)
}

// runProcess runs a child until it ends or ctx does, and returns what it has printed.
func runProcess(ctx context.Context, in input) (output []byte, err error) {
	executable := "/proc/self/exe" // it stays this program when an upgrade replaces the file
	if runtime.GOOS != "linux" {
		if executable, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(in); err != nil {
		return nil, err
	}

	child := exec.CommandContext(ctx, executable)
	child.Args = []string{childName}
	child.Env = []string{"GOMAXPROCS=2"} // one parses, and one watches the memory
	child.Stdin = &encoded
	return child.Output()
}
