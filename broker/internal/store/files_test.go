package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
)

// TestBatchesFromFiles reads small and large batches of two queues as bytes, and as places in files that are
// sent over a connection. What arrives is the same.
func TestBatchesFromFiles(t *testing.T) {
	for name, o := range map[string]Options{
		"disk":   {},
		"memory": memOptions(disk.NewMem(), vfs.NewMem()),
	} {
		t.Run(name, func(t *testing.T) {
			s := start(t, t.TempDir(), o)
			open(t, s, forever, 1, 2)
			sizes := []int{100, 60_000, 40_000, 32 << 10, 10, 10, 200_000, 70_000}
			for i := range 400 {
				value := bytes.Repeat([]byte{byte(i)}, sizes[i%len(sizes)])
				put(t, s, ID(1+i%3%2), newBatch(t, int64(i), string(value)))
			}

			sender, receiver := connect(t)
			fromFiles := 0
			for _, q := range []ID{1, 2} {
				for offset := int64(0); offset < highWatermark(t, s, q); {
					want := readPart(t, s, Cursor{Queue: q, Offset: offset, MaxBytes: 1 << 20})
					got := readPart(t, s, Cursor{Queue: q, Offset: offset, MaxBytes: 1 << 20, AllowFiles: true})
					if total, inMemory := got.Size(); total != len(want.Batches) || inMemory > total {
						t.Fatalf("the part has %d bytes, %d in memory, want %d", total, inMemory, len(want.Batches))
					}

					arrived := bytes.Clone(got.Batches)
					for i := range got.Pieces {
						piece := &got.Pieces[i]
						if piece.Bytes != nil {
							arrived = append(arrived, piece.Bytes...)
							continue
						}
						fromFiles++
						arrived = append(arrived, sendInHalves(t, piece, sender, receiver)...)
					}
					if !bytes.Equal(arrived, want.Batches) {
						t.Fatalf("from offset %d of queue %d something else arrived", offset, q)
					}

					read := splitBatches(want.Batches)
					offset = read[len(read)-1].LastOffset() + 1
				}
			}
			if fromFiles == 0 { // on a busy machine many have left the page cache, and then others are read as well
				t.Fatal("no batch came from its file")
			}
		})
	}
}

// readPart reads from one cursor. The memory is released with the test.
func readPart(t *testing.T, s *Store, c Cursor) *Part {
	t.Helper()
	result, err := s.Read(t.Context(), 1<<20, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(result.Release)
	if err := result.Parts[0].Err; err != nil {
		t.Fatal(err)
	}
	return &result.Parts[0]
}

// connect returns both ends of a connection.
func connect(t *testing.T) (sender *net.TCPConn, receiver net.Conn) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	dialed, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if receiver, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []net.Conn{dialed, receiver} {
		t.Cleanup(func() { c.Close() })
		if err := c.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	return dialed.(*net.TCPConn), receiver
}

// sendInHalves sends a batch from its file in two parts, and returns what arrives.
func sendInHalves(t *testing.T, p *Piece, sender *net.TCPConn, receiver net.Conn) []byte {
	t.Helper()
	sent := make(chan error, 1)
	go func() {
		half := p.Size() / 2
		err := p.Range.SendTo(sender, 0, half)
		if err == nil {
			err = p.Range.SendTo(sender, half, p.Size()-half)
		}
		sent <- err
	}()

	arrived := make([]byte, p.Size())
	if _, err := io.ReadFull(receiver, arrived); err != nil {
		t.Fatal(err)
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
	return arrived
}

// TestBatchesAreCheckedAgain: batches that were written may be sent from their files as they are. They are checked
// again when they come from the disk, or when the scrubber has found damage. Then the damaged one is refused, and the
// others are served.
func TestBatchesAreCheckedAgain(t *testing.T) {
	for name, notice := range map[string]func(s *Store, f *os.File) error{
		"read from the disk": func(_ *Store, f *os.File) error {
			return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
		},
		"scrubbed": func(s *Store, _ *os.File) error { return s.maintenance.Scrub(t.Context()) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := start(t, dir, Options{
				Directory:   datadir.Options{SegmentBytes: 8 << 20, MaxMessageBytes: 1 << 20, TailBytes: 1 << 20},
				Maintenance: noMaintenance(),
			})
			open(t, s, forever, 1)
			for i := range 250 {
				put(t, s, 1, newBatch(t, int64(i), string(bytes.Repeat([]byte{byte(i)}, 60_000))))
			}

			const damaged = 50
			segment, err := os.OpenFile(filepath.Join(dir, "log", fmt.Sprintf("%020d.log", 0)), os.O_RDWR, 0)
			if err != nil {
				t.Fatal(err)
			}
			defer segment.Close()
			content, err := io.ReadAll(segment)
			if err != nil {
				t.Fatal(err)
			}
			start := bytes.Index(content, bytes.Repeat([]byte{damaged}, 1000))
			if _, err := segment.WriteAt([]byte{damaged + 1}, int64(start)+20_000); err != nil {
				t.Fatal(err)
			}
			if err := notice(s, segment); err != nil {
				t.Fatal(err)
			}

			for offset := range int64(60) {
				result, err := s.Read(t.Context(), 1<<20, Cursor{Queue: 1, Offset: offset, MaxBytes: 1, AllowFiles: true})
				if err != nil {
					t.Fatal(err)
				}
				part := &result.Parts[0]
				size, _ := part.Size()
				isCorrupt := errors.As(part.Err, new(*commitlog.CorruptError))
				if isCorrupt != (offset == damaged) || part.Err == nil && size == 0 {
					t.Fatalf("offset %d: %d bytes, %v", offset, size, part.Err)
				}
				result.Release()
			}
		})
	}
}
