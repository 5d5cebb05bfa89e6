package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/penstockio/penstock/connect-api"
)

type numbersConfig struct {
	Count    int64               `connect:"count,default=0,min=0" doc:"Number of records; 0: no end."`
	Batch    int64               `connect:"batch,default=100,min=1" doc:"Records that a read returns."`
	Sizes    []string            `connect:"sizes" default:"10" doc:"Sizes of the values in bytes, in turn."`
	Every    time.Duration       `connect:"every.ms,default=0" doc:"Time before each read."`
	PanicAt  int64               `connect:"panic.at,default=-1" doc:"Panic before this record."`
	DieAt    int64               `connect:"die.at,default=-1" doc:"Crash the process before this record."`
	HangAt   int64               `connect:"hang.at,default=-1" doc:"Hang before this record, and ignore the end of the context."`
	RetryAt  int64               `connect:"retry.at,default=-1" doc:"Return a transient error before this record, once."`
	Acks     string              `connect:"acks" doc:"File to which acknowledged offsets are appended."`
	History  string              `connect:"history" doc:"Topic that is read first. Its records are returned before the numbers."`
	Password connectapi.Password `connect:"password" doc:"Has no effect."`
	Bad      bool                `connect:"bad,default=false" doc:"Let the validation fail."`
	WarnIf   string              `connect:"warn.if" doc:"Let the validation warn while this file exists."`
	EOF      bool                `connect:"eof,default=false" doc:"Return the end of input after the last record."`
}

var numbers = connectapi.Source[numbersConfig]{
	Info: connectapi.Info{
		Name:    "numbers",
		Version: "1.2.3",
		Doc:     "Returns numbered records.",
		Aliases: []string{"com.example.NumbersSource"},
		Metrics: []connectapi.Metric{{Name: "emitted", Unit: "records", Help: "Returned records.", Counter: true}},
	},
	Open: openNumbers,

	Validate: func(_ context.Context, cfg numbersConfig) error {
		if _, err := os.Stat(cfg.WarnIf); err == nil {
			return &connectapi.ConfigWarning{Key: "warn.if", Text: cfg.WarnIf + " exists"}
		}
		if !cfg.Bad {
			return nil
		}
		return errors.Join(
			connectapi.ConfigError("bad", errors.New("bad must not be true")),
			connectapi.ConfigError("count", errors.New("count is too bad")))
	},
	Tasks: func(_ context.Context, cfg numbersConfig, maxTasks int) ([]numbersConfig, error) {
		return []numbersConfig{cfg, cfg}[:min(maxTasks, 2)], nil
	},
	Watch: func(ctx context.Context, _ numbersConfig, changed func()) error {
		changed()
		<-ctx.Done()
		return nil
	},
	AlterOffsets: func(_ context.Context, _ numbersConfig, to []connectapi.Position, dryRun bool) (bool, error) {
		for _, p := range to {
			if p.Offset == "" {
				continue
			}
			if n, err := p.Offset.Int64("n"); err != nil || n < 0 {
				return false, errors.New("offset n must be a number from 0")
			}
		}
		return !dryRun, nil
	},
}

var partition = connectapi.NewPartition("source", "numbers")

type numbersTask struct {
	cfg        numbersConfig
	ctx        connectapi.SourceContext
	route      *connectapi.Route
	next       int64    // number of the next record
	history    [][]byte // records of the topic History, until the first read
	hasRetried bool
	buffer     []byte
}

func openNumbers(ctx context.Context, cfg numbersConfig, t connectapi.SourceContext) (connectapi.SourceTask, error) {
	fmt.Println("printed in open")
	value := connectapi.NewStruct("number").
		Field("n", connectapi.Int64Schema).
		Field("data", connectapi.BytesSchema).
		Field("note", connectapi.OptionalStringSchema).
		MustBuild()
	s := &numbersTask{cfg: cfg, ctx: t, route: connectapi.NewRoute("numbers", connectapi.Int64Schema, value)}

	if offset, ok := t.Committed()[partition]; ok {
		next, err := offset.Int64("n")
		if err != nil {
			return nil, err
		}
		s.next = next
	}
	if cfg.History != "" {
		for record, err := range t.ReadTopic(ctx, cfg.History, false) {
			if err != nil {
				return nil, err
			}
			s.history = append(s.history, bytes.Clone(record.Value.Encoded()))
		}
	}
	return s, nil
}

func (s *numbersTask) Read(ctx context.Context, b *connectapi.Batch) error {
	for _, value := range s.history {
		b.Append("history-copy", nil, value)
	}
	s.history = nil

	if s.cfg.Every > 0 {
		select {
		case <-time.After(s.cfg.Every):
		case <-ctx.Done():
			return nil
		}
	}
	for range s.cfg.Batch {
		if s.cfg.Count > 0 && s.next >= s.cfg.Count {
			return s.finish(ctx, b)
		}
		if err := s.misbehave(); err != nil {
			return err
		}
		if err := s.addRecord(b); err != nil {
			return err
		}
	}
	return nil
}

// finish is called when there are no more records.
func (s *numbersTask) finish(ctx context.Context, b *connectapi.Batch) error {
	if b.Len() > 0 {
		return nil
	}
	if s.cfg.EOF {
		return io.EOF
	}
	s.ctx.Report("nothing left", map[string]float64{"emitted": float64(s.next)})
	<-ctx.Done()
	return nil
}

// misbehave does what the configuration demands before the next record.
func (s *numbersTask) misbehave() error {
	switch s.next {
	case s.cfg.PanicAt:
		panic("as it was told")
	case s.cfg.DieAt:
		go func() { panic("died as it was told") }() // outside of the task's methods nobody recovers it
		select {}
	case s.cfg.HangAt:
		select {}
	case s.cfg.RetryAt:
		if !s.hasRetried {
			s.hasRetried = true
			return connectapi.Retry(errors.New("not yet"), time.Millisecond)
		}
	}
	return nil
}

func (s *numbersTask) addRecord(b *connectapi.Batch) error {
	size, err := strconv.Atoi(s.cfg.Sizes[int(s.next)%len(s.cfg.Sizes)])
	if err != nil {
		return connectapi.ConfigError("sizes", err)
	}
	if cap(s.buffer) < size {
		s.buffer = bytes.Repeat([]byte{'x'}, size)
	}

	row := b.Begin(s.route, time.UnixMilli(1_700_000_000_000+s.next))
	row.Key.Int64(s.next)
	row.Value.Int64(s.next)
	row.Value.Bytes(s.buffer[:size])
	if s.next%2 == 0 {
		row.Value.Text("even")
	} else {
		row.Value.Null()
	}
	row.Header("n", connectapi.Int64Schema, s.next)
	if err := row.End(); err != nil {
		return err
	}

	s.next++
	b.Position(partition, connectapi.NewOffset("n", s.next))
	return nil
}

func (s *numbersTask) Ack(_ context.Context, durable []connectapi.Position) error {
	if s.cfg.Acks == "" {
		return nil
	}
	file, err := os.OpenFile(s.cfg.Acks, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	for _, p := range durable {
		fmt.Fprintln(file, p.Offset)
	}
	return file.Close()
}

func (s *numbersTask) Close(context.Context) error {
	s.ctx.Log().Info("numbers closed")
	return nil
}
