package store

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// The golden data directory holds every kind of frame that this version writes, and one that only a later
// version knows. It is never written anew: every later version must open it and find the same content. The
// flag -update writes it only if it is missing.
const (
	goldenDir     = "testdata/data-v1.zip"
	goldenContent = "testdata/data-v1.txt"
)

var update = flag.Bool("update", false, "write golden files that are missing")

// laterKind is a kind of frame that this version does not know, and may skip.
const laterKind commitlog.Kind = 0xfe

func goldenOptions(d disk.FS) Options {
	o := memOptions(nil, vfs.NewMem())
	o.Directory.Disk = d
	o.Directory.SegmentBytes, o.Directory.MaxMessageBytes, o.Directory.ZeroFillAfter = 64<<10, 16<<10, -1
	return o
}

// writeGoldenDirectory makes a data directory with everything in it.
func writeGoldenDirectory(t *testing.T, d disk.FS) {
	t.Helper()
	ctx := t.Context()
	o := goldenOptions(d)
	s := startWith(t, o, &names{})
	open(t, s, forever, 1)
	open(t, s, Policy{RetentionMs: -1, RetentionBytes: 4 << 10, Delete: true, LogAppendTime: true}, 2)
	compactedSoon := compacted
	compactedSoon.MinDirtyPermille = 1
	open(t, s, compactedSoon, 3)
	open(t, s, forever, 4)
	appendNames(t, s, "first", "first'")

	for i := range int32(30) {
		codec := batch.Codec(i % 5)
		key := fmt.Sprint("k", i)
		put(t, s, 1, goldenBatch(t, batch.Builder{Codec: codec}, 7, i, key, strings.Repeat("one", 300)))
		put(t, s, 2, goldenBatch(t, batch.Builder{}, -1, i, key, strings.Repeat("two", 500)))
		put(t, s, 3, goldenBatch(t, batch.Builder{Codec: codec}, -1, i, fmt.Sprint("k", i%4), fmt.Sprint("version ", i)))
		put(t, s, 4, goldenBatch(t, batch.Builder{Transactional: true}, 9, i, key, "in a transaction"))
		if i%5 == 4 {
			put(t, s, 4, newMarker(9, 0, i%10 == 4))
		}
	}
	put(t, s, 3, goldenBatch(t, batch.Builder{}, -1, 1, "k1", ""))
	put(t, s, 3, goldenBatch(t, batch.Builder{}, -1, 2, "k9", "the last"))
	put(t, s, 4, goldenBatch(t, batch.Builder{Transactional: true}, 9, 30, "k", "left open"))

	open(t, s, forever, 5)
	put(t, s, 5, newBatch(t, 1, "dropped"))
	if err := s.DropQueue(5); err != nil {
		t.Fatal(err)
	}
	if _, err := s.DeleteRecords(1, 3); err != nil {
		t.Fatal(err)
	}
	work := s.maintenance
	err := errors.Join(work.Retain(ctx), work.Compact(ctx), work.ReclaimSpace(ctx), work.Snapshot(ctx))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.ExpireProducers(ctx, 1<<60); err != nil {
		t.Fatal(err)
	}
	for i := range int64(60) {
		put(t, s, 1, newBatch(t, 1_700_000_001_000+i, strings.Repeat("more", 500)))
	}
	if err := (maintainedStore{s}).AppendSnapshotFrame(laterKind, []byte("of a later version")); err != nil {
		t.Fatal(err)
	}
	stop(t, s)

	s = startWith(t, o, &names{})
	appendNames(t, s, "second", "second'")
	put(t, s, 1, newBatch(t, 5, "after a restart"))
	stop(t, s)
}

// appendNames appends metadata records for the state machine names, all of them or none.
func appendNames(t *testing.T, s *Store, all ...string) {
	t.Helper()
	var entries []Entry
	for _, name := range all {
		entries = append(entries, Entry{Kind: commitlog.KindTopic, Payload: []byte(name)})
	}
	if err := s.Append(Durable, entries...).Wait(); err != nil {
		t.Fatal(err)
	}
}

// goldenBatch returns a batch of one record. The producer id -1 stands for no idempotent producer, the value "" for a
// tombstone.
func goldenBatch(
	t *testing.T, builder batch.Builder, producerID int64, sequence int32, key, value string,
) batch.Batch {
	t.Helper()
	if producerID >= 0 {
		builder.Producer(producerID, 0, sequence)
	}
	r := batch.Record{
		Time:    1_700_000_000_000 + int64(sequence),
		Key:     []byte(key),
		Value:   []byte(value),
		Headers: []batch.Header{{Key: "h", Value: []byte("x")}},
	}
	if value == "" {
		r.Value = nil
	}
	return build(t, builder.Add(r))
}

// describeContent lists what can be read from a store, record by record.
func describeContent(t *testing.T, s *Store, m *names) string {
	t.Helper()
	var out strings.Builder
	for _, q := range slices.Sorted(slices.Values(s.queues.IDs())) {
		describeQueue(t, &out, s, q)
	}
	for _, name := range slices.Sorted(maps.Keys(m.state)) {
		fmt.Fprintf(&out, "name %s\n", name)
	}
	return out.String()
}

func describeQueue(t *testing.T, out io.Writer, s *Store, q queue.ID) {
	t.Helper()
	bounds, err := s.Bounds(q)
	if err != nil {
		t.Fatal(err)
	}
	_, p, _ := s.queues.Get(q)
	fmt.Fprintf(out, "queue %d: start %d stable %d end %d, compact %v delete %v bytes %d append time %v\n",
		q, bounds.LogStart, bounds.LastStable, bounds.HighWatermark, p.Compact, p.Delete, p.RetentionBytes, p.LogAppendTime)

	records := consume(t, s, q, bounds.LogStart)
	for _, offset := range slices.Sorted(maps.Keys(records)) {
		fmt.Fprintf(out, "%d %q = %.40q\n", offset, records[offset].key, records[offset].value)
	}
	if committed := committedOffsets(t, s, q, bounds.LogStart); len(committed) != len(records) {
		fmt.Fprintf(out, "committed: %v\n", slices.Sorted(maps.Keys(committed)))
	}

	producers, err := s.Producers(q, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range producers {
		fmt.Fprintf(out, "producer %d epoch %d sequence %d open %d\n", p.ID, p.Epoch, p.LastSequence, p.TransactionStart)
	}
}

// unzipGoldenDirectory returns a disk with the golden directory.
func unzipGoldenDirectory(t *testing.T) *disk.Mem {
	t.Helper()
	archive, err := zip.OpenReader(goldenDir)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()

	d := disk.NewMem()
	for _, zipped := range archive.File {
		in, err := zipped.Open()
		if err != nil {
			t.Fatal(err)
		}
		content, err := io.ReadAll(in)
		if err != nil {
			t.Fatal(err)
		}
		f, err := d.Create(filepath.Join("/data", zipped.Name))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(content, 0); err != nil {
			t.Fatal(err)
		}
	}
	return d
}

// zipGoldenDirectory writes the golden directory: the file "meta" and the segments of both logs.
func zipGoldenDirectory(t *testing.T, d *disk.Mem) {
	t.Helper()
	var out bytes.Buffer
	archive := zip.NewWriter(&out)
	for _, dir := range []string{"", "log", "log/cold"} {
		files, err := d.List(filepath.Join("/data", dir))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range files {
			if name != "meta" && !strings.HasSuffix(name, ".log") {
				continue
			}
			content, err := disk.ReadFile(d, filepath.Join("/data", dir, name), 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			f, err := archive.Create(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := f.Write(content); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(goldenDir, out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

func isMissing(file string) bool {
	_, err := os.Stat(file)
	return os.IsNotExist(err)
}

func TestGoldenDirectory(t *testing.T) {
	if isMissing(goldenDir) && *update {
		d := disk.NewMem()
		writeGoldenDirectory(t, d)
		zipGoldenDirectory(t, d)
	}
	o := goldenOptions(unzipGoldenDirectory(t))
	checkAllKindsAreThere(t, o)

	m := &names{}
	s := startWith(t, o, m)
	got := describeContent(t, s, m)

	if isMissing(goldenContent) && *update {
		if err := os.WriteFile(goldenContent, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(goldenContent)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Fatalf("the golden directory has\n%s\nwant\n%s", got, want)
	}
	put(t, s, 1, newBatch(t, 5, "and it goes on"))
}

// checkAllKindsAreThere checks that the golden directory is undamaged and complete.
func checkAllKindsAreThere(t *testing.T, o Options) {
	t.Helper()
	dir, err := datadir.OpenExisting("/data", o.Directory, quiet())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()

	found := map[commitlog.Kind]bool{}
	note := func(f commitlog.Frame) { found[f.Kind] = true }
	if log, err := dir.Log.Verify(t.Context(), note); err != nil || len(log.Damage) > 0 || log.Skipped != 1 {
		t.Fatalf("the log: %+v, %v", log, err)
	}
	if cold, err := dir.ColdLog.Verify(t.Context(), note); err != nil || len(cold.Damage) > 0 {
		t.Fatalf("the cold log: %+v, %v", cold, err)
	}
	for _, kind := range []commitlog.Kind{
		commitlog.KindPad, commitlog.KindEpoch, commitlog.KindData, commitlog.KindSynced, commitlog.KindClosed,
		commitlog.KindFooter, commitlog.KindLogStart, commitlog.KindQueue, commitlog.KindExpired, commitlog.KindTopic,
		commitlog.KindRelocation, commitlog.KindRelocatedBatch, commitlog.KindRelocationCommit,
		commitlog.KindSnapshotBegin, commitlog.KindSnapshotPart, commitlog.KindSnapshotEnd, laterKind,
	} {
		if !found[kind] {
			t.Errorf("the golden directory has no frame of kind 0x%02x", byte(kind))
		}
	}
}

// laterFrame is a frame as a later version might write it.
type laterFrame struct {
	kind, flags byte
	extension   string // of the header
}

// encode returns an empty frame for a log position, as docs/internals/formats/commit-log.md describes it.
func (f laterFrame) encode(position int64, epoch uint32) []byte {
	castagnoli := crc32.MakeTable(crc32.Castagnoli)
	b := make([]byte, commitlog.HeaderSize+len(f.extension))
	b[0], b[1], b[2], b[3] = 0xb7, byte(len(b)/8), f.kind, f.flags
	binary.BigEndian.PutUint32(b[12:], epoch)
	binary.BigEndian.PutUint64(b[16:], uint64(position))
	binary.BigEndian.PutUint32(b[28:], crc32.Checksum(nil, castagnoli))
	copy(b[commitlog.HeaderSize:], f.extension)
	checksum := crc32.Update(crc32.Checksum(b[:8], castagnoli), castagnoli, b[12:])
	binary.BigEndian.PutUint32(b[8:], checksum)
	return b
}

// TestFramesOfLaterVersions writes a frame that a later version might write behind the end of the golden directory.
// What can't be ignored refuses the start, and the error names it.
func TestFramesOfLaterVersions(t *testing.T) {
	topic, group := byte(commitlog.KindTopic), byte(commitlog.KindGroup)
	for _, c := range []struct {
		name    string
		frame   laterFrame
		refusal string // "": the frame is accepted
	}{
		{"an extension", laterFrame{kind: topic, extension: "tenant=1"}, ""},
		{"a skippable kind", laterFrame{kind: 0xfd}, ""},
		{"a critical kind", laterFrame{kind: 0x7e}, "kind 0x7e"},
		{"a link", laterFrame{kind: byte(commitlog.KindLink)}, "link"},
		{"a punch", laterFrame{kind: byte(commitlog.KindPunch)}, "punch"},
		{"a compressed payload", laterFrame{kind: topic, flags: commitlog.FlagZstd}, "compressed"},
		{"an encrypted payload", laterFrame{kind: topic, flags: commitlog.FlagEncrypted}, "encrypted"},
		{"an unknown flag", laterFrame{kind: topic, flags: 0x80}, "flags 0x80"},
		{"no state machine", laterFrame{kind: group}, "no machine is registered for frames of kind 0x12"},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := unzipGoldenDirectory(t)
			o := goldenOptions(d)
			end := appendRawFrame(t, o, d, c.frame)
			s, err := Open("/data", o, quiet(), nil)
			if err != nil {
				t.Fatal(err)
			}
			m := &names{}
			s.Register(m, index.PrefixTopic, commitlog.KindTopic)

			err = s.Start(t.Context())

			if c.refusal != "" {
				if message := fmt.Sprint(err); !strings.Contains(message, c.refusal) || !strings.Contains(message, fmt.Sprint(end)) {
					t.Fatalf("the start returned %v, want it to name %q and position %d", err, c.refusal, end)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			defer stop(t, s)
			want, err := os.ReadFile(goldenContent)
			if err != nil {
				t.Fatal(err)
			}
			got := strings.ReplaceAll(describeContent(t, s, m), "name \n", "") // the empty frame is an empty name
			if got != string(want) {
				t.Fatalf("the directory has\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// appendRawFrame writes a frame behind the end of a stopped store's main log, and returns where that is.
func appendRawFrame(t *testing.T, o Options, d *disk.Mem, f laterFrame) (end int64) {
	t.Helper()
	dir, err := datadir.OpenExisting("/data", o.Directory, quiet())
	if err != nil {
		t.Fatal(err)
	}
	log, err := dir.Log.Verify(t.Context(), nil)
	segment, _ := dir.Log.SegmentOf(log.End)
	if err := errors.Join(err, dir.Close()); err != nil {
		t.Fatal(err)
	}

	frame := f.encode(log.End, dir.Meta.Epoch)
	overwrite(t, d, segmentFile(segment), fileOffset(segment, log.End), string(frame))
	return log.End
}
