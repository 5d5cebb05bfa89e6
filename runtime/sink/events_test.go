package sink

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/runtime/pause"
	"github.com/penstockio/penstock/runtime/policy"
)

func TestLateAnswerIsNotTakenForThatOfTheNextRequest(t *testing.T) {
	var flushes requests[string]
	send := func() error { return nil }
	flushes.answer("to no request")
	_, _ = flushes.send(send) // its sender gives up
	second, _ := flushes.send(send)

	flushes.answer("first")
	flushes.answer("second")

	if got := <-second; got != "second" {
		t.Errorf("the second request got the answer %q", got)
	}
}

func TestSeekEndsAPollOfAnIdleTopic(t *testing.T) {
	client, err := newTestClients(t, nil).Raw("reader", kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	task := &Task{client: client, cfg: Config{Pause: pause.NewSwitch()}}
	polled := make(chan error, 1)
	go func() {
		fetches, err := task.poll(t.Context())
		polled <- errors.Join(err, fetches.Err())
	}()
	testenv.Eventually(t, time.Minute, "the poll to begin", func() bool {
		task.seeks.mu.Lock()
		defer task.seeks.mu.Unlock()
		return task.seeks.interrupt != nil
	})

	if err := task.seeks.add(connectapi.Offsets{{Topic: "t"}: 0}); err != nil {
		t.Fatal(err)
	}

	if err := <-polled; err != nil {
		t.Errorf("the interrupted poll failed: %v", err)
	}
}

func TestSeeksDoNotPileUp(t *testing.T) {
	task, topic := &Task{}, strings.Repeat("t", maxPendingSeekBytes/64)
	seek := func(partition int32) error {
		return task.handleEvent(t.Context(), &host.Seek{To: connectapi.Offsets{{Topic: topic, Partition: partition}: 0}})
	}

	for range 2 { // those that were taken count no more
		task.seeks.take(nil)
		for partition := range int32(63) {
			if err := errors.Join(seek(partition), seek(partition)); err != nil {
				t.Fatal(err)
			}
		}
	}

	if err := seek(63); err == nil {
		t.Error("a seek above the limit was accepted")
	}
}

func TestRecordThatIsNotAtFaultIsNoDeadLetter(t *testing.T) {
	task := &Task{cfg: Config{DeadLetterQueue: &DeadLetterQueue{}}} // it has no client, so it must not be used
	cause := connectapi.NotConnectedError(errors.New("the database is away"))

	err := task.handleRejected(t.Context(), &host.Failed{Err: cause})

	if !errors.Is(err, cause) {
		t.Errorf("got %v, want the task to fail with the cause", err)
	}
}

func TestPanicOfAConverterFailsOnlyTheTask(t *testing.T) {
	task := &Task{cfg: Config{ErrorPolicy: &policy.Policy{}}} // its converters are nil

	err := task.convert(t.Context(), nil, &kgo.Record{})

	if err == nil || !strings.Contains(err.Error(), "a bug in Penstock") {
		t.Errorf("got %v", err)
	}
}

func TestSeekInAPartitionThatWasRevokedMeanwhileIsDropped(t *testing.T) {
	task := &Task{partitions: partitions{states: map[connectapi.TopicPartition]*partitionState{}}} // it has no plugin to tell

	err := task.seek(t.Context(), connectapi.Offsets{{Topic: "t"}: 5})

	if assigned := task.partitions.committedOrStart(); err != nil || len(assigned) > 0 {
		t.Errorf("the task has the partitions %v (%v), want none", assigned, err)
	}
}
