package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const maxLineBytes = 512 << 10

// task implements connectapi.SourceTask.
type task struct {
	cfg       Config
	route     *connectapi.Route
	partition connectapi.Partition
	next      int64 // the byte at which the next line begins
	buffer    []byte
}

// open starts a task at the committed offset, or at the beginning if there is none.
func open(_ context.Context, cfg Config, worker connectapi.SourceContext) (connectapi.SourceTask, error) {
	t := &task{
		cfg:       cfg,
		route:     connectapi.NewRoute(cfg.Topic, nil, connectapi.StringSchema),
		partition: partitionOf(cfg),
		buffer:    make([]byte, maxLineBytes),
	}

	if offset, ok := worker.Committed()[t.partition]; ok {
		next, err := offset.Int64("next")
		if err != nil {
			return nil, err
		}
		t.next = next
	}
	return t, nil
}

// Read adds the next lines to the batch, each with the offset that follows it.
func (t *task) Read(ctx context.Context, b *connectapi.Batch) error {
	lines, err := readLines(t.cfg.File, t.next, t.buffer)
	if err != nil {
		return err
	}

	for line := range bytes.Lines(lines) {
		if err := b.Add(t.route, nil, string(bytes.TrimRight(line, "\r\n"))); err != nil {
			return err
		}
		t.next += int64(len(line))
		b.Position(t.partition, offsetOf(t.next))
		if b.Full() {
			break
		}
	}

	if len(lines) == 0 {
		select {
		case <-time.After(t.cfg.Interval):
		case <-ctx.Done(): // the task is about to stop
		}
	}
	return nil
}

// readLines fills the buffer from a place in a file, and returns it up to the last line break.
func readLines(path string, from int64, buffer []byte) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, connectapi.Retry(err, time.Second) // it may not be there yet
	}
	defer file.Close()

	n, err := file.ReadAt(buffer, from)
	if err != nil && err != io.EOF {
		return nil, err
	}

	end := bytes.LastIndexByte(buffer[:n], '\n') + 1
	if end == 0 && n == len(buffer) {
		return nil, connectapi.DataError(fmt.Errorf("the line at byte %d of %s is longer than %d bytes", from, path, n))
	}
	return buffer[:end], nil
}

// Close is called after the last Read. This task keeps nothing open.
func (t *task) Close(context.Context) error { return nil }
