package bucketlog

import (
	"context"
	"errors"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/memorystore"
)

// framesOf returns frames with the sizes in KiB that each queue has.
func framesOf(sizes map[uint32][]int) (frames []commitlog.BatchFrame) {
	for q, ofQueue := range sizes {
		for i, size := range ofQueue {
			position := 4096 + int64(i)*64 + int64(q)
			frames = append(frames, commitlog.BatchFrame{Queue: q, Position: position, Bytes: make([]byte, size<<10)})
		}
	}
	return frames
}

func examplePack() (p *pack, locator []byte) {
	frames := framesOf(map[uint32][]int{1: {1, 2}, 3: {4}, 4: {3000, 1000, 500}, 7: {7}, 8: {7}, 9: {7}})
	p, content := newPack(commitlog.Outline{From: 4096, To: 8 << 20, Frames: []byte("outline")}, frames)
	p.object, p.segment, p.segmentEpoch = objectID{3, 700}, segmentID{commitlog.StoreCold, 1024}, 2
	return p, append(p.appendTo(nil), content[0]...)
}

func exampleCommit() *commit {
	p, _ := examplePack()
	return &commit{
		id:         p.object,
		writer:     "TOKEN",
		parent:     objectID{3, 698},
		isFull:     true,
		meta:       []byte("{}"),
		added:      []*pack{p},
		removed:    []objectID{{2, 1}, {3, 5}},
		isComplete: true,
		isFinal:    true,
		time:       time.UnixMilli(1_800_000_000_000),
	}
}

func TestFormatsAreThoseOfTheGoldenFiles(t *testing.T) {
	_, locator := examplePack()
	c := exampleCommit()

	golden.Compare(t, "locator-v1.bin", locator)
	golden.Compare(t, "commit-v1.bin", c.encode())
	golden.Compare(t, "claim-v1.json", claim{Format: claimFormat, Cluster: [16]byte{1}, Token: "TOKEN"}.encode())

	if decoded, err := decodeCommit(append([]byte("pack"), c.encode()...)); err != nil || !reflect.DeepEqual(decoded, c) {
		t.Errorf("decoded %+v, %v", decoded, err)
	}
}

func TestOnlySmallQueuesShareBlocks(t *testing.T) {
	_, locator := examplePack()
	p, err := decodeLocator(locator)
	if err != nil {
		t.Fatal(err)
	}

	var got [][3]int64
	for _, b := range p.directory {
		got = append(got, [3]int64{int64(b.firstQueue), int64(b.lastQueue), b.size >> 10})
	}
	if want := [][3]int64{{1, 3, 7}, {4, 4, 4000}, {4, 4, 500}, {7, 8, 14}, {9, 9, 7}}; !slices.Equal(got, want) {
		t.Errorf("the blocks are %v, want %v", got, want)
	}
	if first, last := p.blockOf(4, 4096+64+4), p.blockOf(4, 4096+128+4); first != 1 || last != 2 || len(p.blocksOf(5)) > 0 {
		t.Errorf("queue 4 is in the blocks %d and %d, and queue 5 in %v", first, last, p.blocksOf(5))
	}
}

func TestEveryChangedByteOfACommitIsNoticed(t *testing.T) {
	encoded := exampleCommit().encode()
	for i := range encoded {
		changed := slices.Clone(encoded)
		changed[i] ^= 0x10
		if _, err := decodeCommit(changed); !errors.Is(err, errDamaged) {
			t.Errorf("with byte %d changed the error is %v", i, err)
		}
	}
}

func FuzzDecoding(f *testing.F) {
	_, locator := examplePack()
	f.Add(locator)
	f.Add(exampleCommit().encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _ = decodeCommit(b)
		if p, err := decodeLocator(b); err == nil && p.size() > 3*maxPartSize {
			t.Errorf("a pack of %d bytes is accepted", p.size())
		}
	})
}

// overwritingStore ignores the condition of Create.
type overwritingStore struct{ *memorystore.Store }

func (s overwritingStore) Create(ctx context.Context, name string, content [][]byte) error {
	if err := s.Store.Create(ctx, name, content); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

func TestAStoreWithoutConditionalWritesIsRefused(t *testing.T) {
	err := newBucket(overwritingStore{&memorystore.Store{}}).createClaim(t.Context(), 1, claim{Token: "A"})
	if err == nil || !strings.Contains(err.Error(), "If-None-Match") {
		t.Errorf("claiming returns %v", err)
	}
}

func TestOnlyOneOfTwoGetsAnEpoch(t *testing.T) {
	b := newBucket(&memorystore.Store{})
	first, second := b.createClaim(t.Context(), 1, claim{Token: "A"}), b.createClaim(t.Context(), 1, claim{Token: "B"})
	if first != nil || second == nil {
		t.Errorf("the claims return %v and %v", first, second)
	}
}
