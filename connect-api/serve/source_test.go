package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

func TestSourceFailsWhenReadIgnoresStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task := newSourceTask(1<<20, 1<<20)
		task.ctx, task.worker = t.Context(), &workerLiveness{}
		sendLoopEnded := make(chan error, 1)
		go func() { sendLoopEnded <- task.sendLoop() }()
		synctest.Wait()

		stoppedAt := time.Now()
		close(task.stopRequested)
		err := <-sendLoopEnded

		if err == nil || !strings.Contains(err.Error(), "Read did not return") {
			t.Errorf("the loop ended with %v", err)
		}
		if waited := time.Since(stoppedAt); waited != readTimeout {
			t.Errorf("the loop waited for %v, want %v", waited, readTimeout)
		}
	})
}

func TestReadLoopEndsWithTheStreamWhileItHasNoCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		streamCtx, endStream := context.WithCancel(t.Context())
		task := newSourceTask(100, 100)
		task.ctx = streamCtx
		task.task = readFunc(func(_ context.Context, b *connectapi.Batch) error {
			b.Append("topic", nil, make([]byte, 80))
			return nil
		})
		go task.readLoop(streamCtx)
		synctest.Wait() // the queue is full

		endStream()
		synctest.Wait()

		select {
		case <-task.readingEnded:
		default:
			t.Error("the loop still waits for room in the queue")
		}
	})
}

func TestEndingAReadOfATopicEarlyReturnsItsCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stream := &fakeStream{}
		task := newSourceTask(100, 100)
		task.ctx, task.stream = t.Context(), stream
		if err := task.topicReads.directory.AddRoute(1, connectapi.NewRoute("history", nil, nil)); err != nil {
			t.Fatal(err)
		}
		go func() {
			for range task.ReadTopic(t.Context(), "history", false) {
				break
			}
		}()
		synctest.Wait() // until it waits for records

		row := []byte{8, 1, 0, 0, 0, 3, 'h', 'i', 0}
		task.topicReads.receive(&connectpb.TopicRecords{Id: 1, Batch: &connectpb.Batch{Count: 1, Rows: row}})
		synctest.Wait()

		credit := 0
		for _, f := range stream.sent {
			credit += int(f.Msg.(*connectpb.FromSource).GetCredit().GetBytes())
		}
		if want := topicReadCredit + len(row); credit != want {
			t.Errorf("the worker got a credit of %d bytes, want %d", credit, want)
		}
	})
}

func TestOnlyTheEndOfInputLeavesTheTaskOpen(t *testing.T) {
	for _, c := range []struct {
		readError   error
		wantFailure bool
	}{
		{io.EOF, false},
		{&connectapi.Error{Kind: connectapi.EndOfInput, Err: errors.New("the snapshot is over")}, false},
		{fmt.Errorf("reading from a connection: %w", io.EOF), true},
		{connectapi.NotConnectedError(io.EOF), true},
	} {
		task := newSourceTask(100, 100)
		task.ctx, task.stream, task.readError = t.Context(), &fakeStream{}, c.readError
		close(task.stopRequested)

		err := task.finish()

		if hasFailed := err != nil; hasFailed != c.wantFailure {
			t.Errorf("after %q the task has failed: %v, want %v", c.readError, hasFailed, c.wantFailure)
		}
	}
}
