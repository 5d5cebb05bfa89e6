package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/penstockio/penstock/connect-api"
)

type filesConfig struct {
	Dir   string        `connect:"dir,required,format=path" doc:"Folder that gets a file for each record."`
	Holds bool          `connect:"holds,default=false" doc:"Keep records until they are committed."`
	Late  bool          `connect:"late,default=false" doc:"With holds: call Retain after the records were read, and not before."`
	Slow  time.Duration `connect:"slow.ms,default=0" doc:"Time that each write takes."`
	Needs string        `connect:"needs" doc:"File without which each write returns a transient error."`
}

var files = connectapi.Sink[filesConfig]{
	Info: connectapi.Info{Name: "files", Version: "1", Doc: "Writes the hash of each value into a file."},
	Open: func(_ context.Context, cfg filesConfig, t connectapi.SinkContext) (connectapi.SinkTask, error) {
		task := &filesTask{cfg: cfg, ctx: t}
		if cfg.Holds {
			return &holdingTask{filesTask: task, offsets: connectapi.Offsets{}}, nil
		}
		return task, nil
	},
}

type filesTask struct {
	cfg filesConfig
	ctx connectapi.SinkContext
}

func (s *filesTask) Write(ctx context.Context, records *connectapi.Records) error {
	if s.cfg.Slow > 0 {
		select {
		case <-time.After(s.cfg.Slow):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	for record := range records.All() {
		if err := s.writeRecord(record); err != nil {
			return err
		}
	}
	return retryWithout(s.cfg.Needs)
}

// retryWithout returns a transient error while a file is missing. An empty name stands for no file.
func retryWithout(file string) error {
	if file == "" {
		return nil
	}
	if _, err := os.Stat(file); err != nil {
		return connectapi.Retry(err, 0)
	}
	return nil
}

// writeRecord writes a record into a file that is named after its offset. The values "bad" and "panic" have
// the effect that they name, and "awaited" is a bad record for which the task waits.
func (s *filesTask) writeRecord(record *connectapi.Record) error {
	value, err := record.Value.AppendText(nil)
	if err != nil {
		return err
	}
	switch string(value) {
	case "bad":
		record.Fail(errors.New("a bad record"))
		return nil
	case "awaited":
		record.Fail(errors.New("a bad record"))
		return s.ctx.AwaitFailures()
	case "panic":
		panic("a record told it to")
	}

	origin := record.Original
	name := fmt.Sprintf("%s-%d-%d", origin.Topic, origin.Partition, origin.Offset)
	return os.WriteFile(filepath.Join(s.cfg.Dir, name), fmt.Appendf(nil, "%x", sha256.Sum256(value)), 0o600)
}

func (*filesTask) Close(context.Context) error { return nil }

// holdingTask keeps records until Commit, and chooses the offset at which it begins.
type holdingTask struct {
	*filesTask
	held    []*connectapi.Record
	offsets connectapi.Offsets // after the last record that was written
}

func (s *holdingTask) Write(_ context.Context, records *connectapi.Records) error {
	if !s.cfg.Late {
		records.Retain()
	}
	for record := range records.All() {
		held := *record
		s.held = append(s.held, &held)
	}
	records.Retain()
	s.ctx.RequestCommit()
	return nil
}

func (s *holdingTask) Commit(context.Context, bool) (connectapi.Offsets, error) {
	for _, record := range s.held {
		if err := s.writeRecord(record); err != nil {
			return nil, err
		}
		tp := connectapi.TopicPartition{Topic: record.Original.Topic, Partition: record.Original.Partition}
		s.offsets[tp] = record.Offset + 1
	}
	s.held = nil
	return s.offsets, nil
}

func (s *holdingTask) Assigned(_ context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	start := connectapi.Offsets{}
	for tp := range committed {
		start[tp] = 7
	}
	return start, nil
}

func (s *holdingTask) Revoked(_ context.Context, partitions []connectapi.TopicPartition, _ bool) error {
	for _, tp := range partitions {
		delete(s.offsets, tp)
	}
	return nil
}
