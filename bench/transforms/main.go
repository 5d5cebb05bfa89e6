package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime/transform"
)

// Measure.java has the same constants.
const (
	topic  = "shop.orders_1"
	millis = 1_700_000_000_000

	rounds    = 7
	roundTime = 100 * time.Millisecond
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	inputs := makeInputs()
	javaTimes, err := measureJava(inputs)
	if err != nil {
		return fmt.Errorf("measuring Java: %w", err)
	}

	fmt.Printf("%-44s %8s %8s %12s\n", "nanoseconds for a record of 10 columns", "ours", "Java", "ours / Java")
	for i, c := range chains {
		times, err := measure(c, inputs)
		if err != nil {
			return fmt.Errorf("measuring %s: %w", c.Name, err)
		}
		ours, theirs := stats.Median(times), stats.Median(javaTimes[i])
		fmt.Printf("%-44s %8.0f %8.0f %12.2f\n", c.Name, ours, theirs, ours/theirs)
	}
	return nil
}

// measure returns the nanoseconds for a record in each round.
func measure(c chain, inputs map[string][][]byte) (times []float64, err error) {
	keys, keysErr := decode(inputs["keys"])
	values, valuesErr := decode(inputs[c.Input])
	transforms, err := transform.New(c.config())
	if err := errors.Join(keysErr, valuesErr, err); err != nil {
		return nil, err
	}

	r := &transform.Record{Millis: millis}
	for range rounds {
		start, count := time.Now(), 0
		for ; time.Since(start) < roundTime; count += len(values) {
			for i := range values {
				r.Topic, r.Key, r.Value = topic, keys[i], values[i]
				if keep, err := transforms.Apply(context.Background(), r); !keep {
					return nil, cmp.Or(err, errors.New("a record was dropped"))
				}
			}
		}
		times = append(times, float64(time.Since(start))/float64(count))
	}
	return times, nil
}

// measureJava returns the same as measure, for each chain.
func measureJava(inputs map[string][][]byte) (times [][]float64, err error) {
	debeziumJars, err := testenv.DebeziumJars("mysql")
	if err != nil {
		return nil, err
	}
	request, err := json.Marshal(map[string]any{"Chains": chains, "Inputs": inputs})
	if err != nil {
		return nil, err
	}

	classPath := fmt.Sprintf("%s/kafka/lib/*:%s/*", testenv.Cache(), debeziumJars)
	java := exec.Command("java", "-Xmx512m", "-cp", classPath, filepath.Join(testenv.Root(), "bench/transforms/Measure.java"))
	java.Stdin, java.Stderr = bytes.NewReader(request), os.Stderr
	out, err := java.Output()
	if err != nil {
		return nil, err
	}

	err = json.Unmarshal(out, &times)
	return times, err
}
