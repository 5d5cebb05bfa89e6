package datadir

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// Meta is the content of the file "meta": what a data directory is.
type Meta struct {
	Format             int      `json:"format"`               // major version; another one is refused
	Incompatible       []string `json:"incompatible"`         // features that a version must know to open the directory
	ReadOnlyCompatible []string `json:"read_only_compatible"` // features that a version must know to write
	Compatible         []string `json:"compatible"`           // features that any version may ignore
	ClusterUUID        UUID     `json:"cluster_uuid"`
	LogUUID            UUID     `json:"log_uuid"`
	NodeID             int32    `json:"node_id"`
	NodeUUID           UUID     `json:"node_uuid"`

	// History counts how often written bytes were lost or taken out. An index of another history is not used.
	History uint32 `json:"history"`

	// Epoch is the last writer epoch. Each start takes the next one.
	Epoch uint32 `json:"epoch"`

	// LeaderEpoch is the leader epoch of records that are appended from now on; see BeginLeaderEpoch.
	LeaderEpoch int32 `json:"leader_epoch,omitempty"`

	// MinNextOffsets are the next offsets of queues whose last records a repair took out. The next start writes them
	// into the log, so that no offset is given twice.
	MinNextOffsets map[queue.ID]int64 `json:"floors,omitempty"`

	// AcceptedLossEnd is the log position below which a repair accepted that records are missing. A rebuild of the
	// index does not refuse to start because of them.
	AcceptedLossEnd int64 `json:"accepted,omitempty"`
}

// FeatureEviction is in Meta.Incompatible while log segments may be evicted to tiered storage.
const FeatureEviction = "evicted-segments"

// UUID is 16 random bytes, hexadecimal in text.
type UUID [16]byte

// MarshalText implements encoding.TextMarshaler.
func (u UUID) MarshalText() ([]byte, error) { return []byte(hex.EncodeToString(u[:])), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (u *UUID) UnmarshalText(b []byte) error {
	if len(b) != 32 {
		return fmt.Errorf("%q is no uuid of 32 hexadecimal digits", b)
	}
	_, err := hex.Decode(u[:], b)
	return err
}

// newUUID returns a random (version 4) uuid.
func newUUID() UUID {
	var u UUID
	rand.Read(u[:]) // never fails
	u[6] = u[6]&0x0f | 0x40
	u[8] = u[8]&0x3f | 0x80
	return u
}

const (
	metaFile     = "meta"
	metaFormat   = 1
	maxMetaBytes = 1 << 20
)

// readMeta reads the file, or makes one for a new directory.
func readMeta(fsys disk.FS, dir string, nodeID int32) (Meta, error) {
	name := filepath.Join(dir, metaFile)
	content, err := disk.ReadFile(fsys, name, maxMetaBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return newMeta(fsys, dir, nodeID)
	}
	if err != nil {
		return Meta{}, fmt.Errorf("reading %s: %w", name, err)
	}

	var m Meta
	if err := json.Unmarshal(content, &m); err != nil {
		return Meta{}, fmt.Errorf("reading %s: %w; restore it from a copy", name, err)
	}
	if m.Format != metaFormat {
		return Meta{}, fmt.Errorf("opening %s: its format is %d, this version knows %d", dir, m.Format, metaFormat)
	}
	for _, feature := range slices.Concat(m.Incompatible, m.ReadOnlyCompatible) {
		if feature != FeatureEviction {
			return Meta{}, fmt.Errorf("opening %s: it uses the feature %q, which this version does not know; "+
				"use the version that wrote it, or a newer one", dir, feature)
		}
	}
	if m.LogUUID == (UUID{}) {
		return Meta{}, fmt.Errorf("reading %s: it names no log_uuid; restore it from a copy", name)
	}
	return m, nil
}

// newMeta makes the file of a new directory. It refuses one that has a log already.
func newMeta(fsys disk.FS, dir string, nodeID int32) (Meta, error) {
	if names, _ := fsys.List(dir); slices.Contains(names, BackupManifest) {
		return Meta{}, fmt.Errorf("%s is a backup: make a data directory from it with `penstock restore`", dir)
	}

	segments, err := fsys.List(filepath.Join(dir, "log"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Meta{}, fmt.Errorf("listing %s: %w", dir, err)
	}
	if len(segments) > 0 {
		return Meta{}, fmt.Errorf("opening %s: there is a log but no file %q; restore it from a copy", dir, metaFile)
	}

	none := []string{}
	m := Meta{
		Format:             metaFormat,
		Incompatible:       none,
		ReadOnlyCompatible: none,
		Compatible:         none,
		ClusterUUID:        newUUID(),
		LogUUID:            newUUID(),
		NodeID:             nodeID,
		NodeUUID:           newUUID(),
	}
	return m, m.write(fsys, dir)
}

// SaveMeta writes d.Meta to disk, if need be with the space kept in reserve.
func (d *Dir) SaveMeta() error {
	return d.WithReserve(func() error { return d.Meta.write(d.options.Disk, d.Path) })
}

func (m *Meta) write(fsys disk.FS, dir string) error {
	content, err := m.encode()
	if err != nil {
		return fmt.Errorf("encoding %s: %w", metaFile, err)
	}
	return disk.WriteAtomic(fsys, filepath.Join(dir, metaFile), content)
}

func (m *Meta) encode() ([]byte, error) {
	content, err := json.MarshalIndent(m, "", "  ")
	return append(content, '\n'), err
}

// BeginHistory notes that written bytes are gone: an index that knows them is not used any more, and consumers learn
// from a new leader epoch that offsets may be given again. Call SaveMeta afterwards.
func (d *Dir) BeginHistory() {
	d.Meta.History++
	d.BeginLeaderEpoch()
}

// BeginLeaderEpoch raises the leader epoch of the records to come. It becomes the time in seconds since 2025, so that it
// also differs from the epochs of a history that was given up by restoring a backup. Call SaveMeta afterwards.
func (d *Dir) BeginLeaderEpoch() { d.Meta.beginLeaderEpoch(d.options.Now()) }

func (m *Meta) beginLeaderEpoch(now time.Time) {
	const (
		startOf2025 = 1_735_689_600
		minEpoch    = 1_000_000 // workers take lower ones for those of a Kafka cluster
	)
	seconds := min(max(now.Unix()-startOf2025, minEpoch), math.MaxInt32/2)
	m.LeaderEpoch = max(m.LeaderEpoch+1, int32(seconds))
}
