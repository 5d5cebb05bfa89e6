package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func partitionOf(cfg Config) connectapi.Partition { return connectapi.NewPartition("file", cfg.File) }

func offsetOf(next int64) connectapi.Offset { return connectapi.NewOffset("next", next) }

// alterOffsets refuses offsets that no task could use.
func alterOffsets(_ context.Context, cfg Config, to []connectapi.Position, _ bool) (isComplete bool, err error) {
	for _, position := range to {
		if position.Offset == "" { // the offset is deleted
			continue
		}
		if position.Partition != partitionOf(cfg) {
			return false, fmt.Errorf("the partition must be %s, not %s", partitionOf(cfg), position.Partition)
		}
		if next, err := position.Offset.Int64("next"); err != nil || next < 0 {
			return false, fmt.Errorf("the offset must name a byte, like %s, not %s", offsetOf(120), position.Offset)
		}
	}
	return true, nil
}

// offsetsAt returns the offset after the last complete line, for the zero time.
func offsetsAt(_ context.Context, cfg Config, at time.Time) ([]connectapi.Position, error) {
	if !at.IsZero() {
		return nil, errors.New("lines have no time: use earliest, latest or an offset")
	}
	info, err := os.Stat(cfg.File)
	if err != nil {
		return nil, err
	}

	from := max(info.Size()-maxLineBytes, 0)
	lines, err := readLines(cfg.File, from, make([]byte, maxLineBytes))
	if err != nil {
		return nil, err
	}
	return []connectapi.Position{{Partition: partitionOf(cfg), Offset: offsetOf(from + int64(len(lines)))}}, nil
}
