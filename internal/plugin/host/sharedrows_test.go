package host_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/tier"
)

// batchSizes are the sizes of records in some batches. They are small enough for a message, fit into a slot
// of shared memory, or outgrow their slot.
var batchSizes = [][]int{
	{100},
	{20_000, 3},
	{400_000, 0, 400_000},
	{600_000, 500_000},
	{1_200_000},
	{1_000_000, 1_000_000},
	{3_000_000},
	{15_000},
}

func TestRowsArriveWholeInSharedMemoryAndInMessages(t *testing.T) {
	tier.In(t, tier.Full)
	for _, c := range []struct {
		name      string
		config    map[string]string
		isShared  bool
		lostSlots int // that never come back
	}{
		{name: "shared memory", isShared: true},
		{name: "only messages"},
		{name: "task keeps rows", isShared: true, config: map[string]string{"holds": "true"}},
		{
			name:      "task keeps rows after reading them",
			isShared:  true,
			config:    map[string]string{"holds": "true", "late": "true"},
			lostSlots: 1,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if runtime.GOOS != "linux" {
				c.isShared = false
			}
			if !c.isShared {
				host.DisableSharedMemory(t)
			}
			dir := t.TempDir()
			config := map[string]string{"dir": dir}
			maps.Copy(config, c.config)
			s, _ := openFiles(t, start(t), config, 0)
			flushed := receiveFlushes(t, s)
			if c.isShared {
				waitForFreeSlots(t, s, host.SlotCount)
			}

			b := s.NewBatch()
			values, sharedBatches := sendBatches(t, s, b, flushed)

			for name, value := range values {
				want := fmt.Sprintf("%x", sha256.Sum256([]byte(value)))
				if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || string(got) != want {
					t.Fatalf("record %s: %s, want %s, %v", name, got, want, err)
				}
			}
			if !c.isShared {
				if sharedBatches > 0 || s.FreeSlots() > 0 {
					t.Errorf("%d batches were filled in shared memory", sharedBatches)
				}
				return
			}
			if sharedBatches < 30 {
				t.Errorf("only %d batches were filled in shared memory", sharedBatches)
			}
			checkSlotsComeBack(t, s, b, flushed, c.lostSlots)
		})
	}
}

// sendBatches sends all batchSizes several times. It returns the values of the records by the names of their
// files, and how many batches were filled in shared memory.
func sendBatches(
	t *testing.T, s *host.Sink, b *host.SinkBatch, flushed <-chan struct{},
) (values map[string]string, sharedBatches int) {
	t.Helper()
	header := connectapi.Header{Name: "h", Value: connectapi.NewValue(connectapi.StringSchema, []byte("x"))}
	values = map[string]string{}
	for round := range 8 {
		for _, sizes := range batchSizes {
			if b.IsShared() {
				sharedBatches++
			}
			for _, size := range sizes {
				offset := int64(len(values))
				value := strings.Repeat(string(rune('a'+offset%26)), size)
				if err := b.Append(sinkRoute(), 5, offset, nil, []byte(value), header); err != nil {
					t.Fatal(err)
				}
				values[fmt.Sprintf("t-3-%d", offset)] = value
			}
			send(t, s, b, int64(len(values)))
		}

		if round%2 == 1 { // the second flush without a batch before it discards the memory of free slots
			flush(t, s, flushed)
			flush(t, s, flushed)
		}
	}
	return values, sharedBatches
}

// checkSlotsComeBack checks that the plugin returns its slots. It does so when half of them are due, so the
// others may be missing.
func checkSlotsComeBack(t *testing.T, s *host.Sink, b *host.SinkBatch, flushed <-chan struct{}, lostSlots int) {
	t.Helper()
	const offset = 1 << 40 // behind all others
	value := strings.Repeat("x", 1<<19)
	for range 40 {
		appendRecord(t, b, offset, value)
		send(t, s, b, offset)
	}
	flush(t, s, flushed)
	waitForFreeSlots(t, s, host.SlotCount/2-1-lostSlots)
}

// receiveFlushes receives all events, and signals each Flushed.
func receiveFlushes(t *testing.T, s *host.Sink) <-chan struct{} {
	t.Helper()
	ctx := t.Context()
	flushed := make(chan struct{}, 64)
	go func() {
		for {
			event, err := s.Recv(ctx)
			if err != nil {
				return
			}
			if _, ok := event.(*host.Flushed); ok {
				flushed <- struct{}{}
			}
		}
	}()
	return flushed
}

func flush(t *testing.T, s *host.Sink, flushed <-chan struct{}) {
	t.Helper()
	if err := s.Flush(true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the flush is answered", func() bool {
		select {
		case <-flushed:
			return true
		default:
			return false
		}
	})
}

func waitForFreeSlots(t *testing.T, s *host.Sink, count int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d slots are free", count), func() bool { return s.FreeSlots() >= count })
}
