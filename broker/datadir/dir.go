package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
)

// Dir is an open data directory.
type Dir struct {
	Path    string
	Meta    Meta // call SaveMeta after a change
	Reserve *Reserve

	Log     *commitlog.Log // the main log: everything is appended to it
	ColdLog *commitlog.Log // batches that were relocated

	options Options
	logger  *slog.Logger
	lock    io.Closer
}

// OpenExisting opens a data directory that must be there already. It is for tools that check or repair a stopped
// broker's data.
func OpenExisting(path string, o Options, logger *slog.Logger) (*Dir, error) {
	if err := o.Complete(); err != nil {
		return nil, err
	}

	meta, err := o.Disk.Open(filepath.Join(path, metaFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is no data directory of a broker: it has no file %q", path, metaFile)
	}
	if err != nil {
		return nil, fmt.Errorf("opening %s: %w", path, err)
	}
	meta.Close()

	return Open(path, o, logger, nil)
}

// Open locks a data directory for this process and opens what is in it; it makes a new one if there is none. The error
// of a directory in use wraps disk.ErrLocked. Metrics of the logs are registered with registerer, which may be nil.
func Open(path string, o Options, logger *slog.Logger, registerer prometheus.Registerer) (*Dir, error) {
	if err := o.Complete(); err != nil {
		return nil, err
	}
	if err := o.Disk.MkdirAll(path); err != nil {
		return nil, fmt.Errorf("making the data directory %s: %w", path, err)
	}

	lock, err := o.Disk.Lock(filepath.Join(path, "LOCK"))
	if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("opening the data directory %s: another process uses it: %w", path, disk.ErrLocked)
	}
	if err != nil {
		return nil, fmt.Errorf("opening the data directory %s: %w", path, err)
	}

	d := &Dir{Path: path, options: o, logger: logger, lock: lock}
	if err := d.openContent(registerer); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return d, nil
}

// openContent opens everything in the directory but the index.
func (d *Dir) openContent(registerer prometheus.Registerer) (err error) {
	if d.Meta, err = readMeta(d.options.Disk, d.Path, d.options.NodeID); err != nil {
		return err
	}

	fileBytes, err := d.segmentFileBytes()
	if err != nil {
		return err
	}
	if d.Reserve, err = openReserve(d.options.Disk, d.Path, d.options.ReserveBytes, fileBytes); err != nil {
		return err
	}

	main := commitlog.Options{
		FS:           d.options.Disk,
		Dir:          d.LogPath(),
		LogUUID:      d.Meta.LogUUID,
		Store:        commitlog.StoreMain,
		SegmentBytes: d.options.SegmentBytes,
		FileBytes:    fileBytes,
		TailBytes:    d.options.TailBytes,
		FillAfter:    d.options.ZeroFillAfter,
		FillAhead:    d.options.zeroFillAhead(),
		GiveReserve:  d.GiveReserve,
		Now:          d.options.Now,
		Log:          d.logger,
		Registerer:   registerer,
	}
	if d.Log, err = commitlog.Open(main); err != nil {
		return err
	}

	cold := main
	cold.Dir = d.ColdLogPath()
	cold.Store = commitlog.StoreCold
	cold.SegmentBytes = d.options.coldSegmentBytes()
	cold.FileBytes = min(fileBytes, d.options.coldFileBytes())
	cold.TailBytes = 1 << 20
	cold.FillAhead = 0
	// Relocations may use the reserve only when the main log can't grow: then nothing else gives space back.
	cold.GiveReserve = func() bool { return d.Log.IsOutOfSpace() && d.GiveReserve() }
	d.ColdLog, err = commitlog.Open(cold)
	return err
}

// Only whole segments give space back, and never the one that is being written. So on a small disk a segment takes only
// 1/maxDiskShare of it, but not less than smallestSegmentFile.
const (
	maxDiskShare        = 16
	smallestSegmentFile = 8 << 20
)

// segmentFileBytes returns the size of new log segments.
func (d *Dir) segmentFileBytes() (int64, error) {
	total, err := d.options.Disk.Total(d.Path)
	if err != nil {
		return 0, fmt.Errorf("asking for the size of the disk that holds %s: %w", d.Path, err)
	}

	size := min(d.options.SegmentBytes, max(total/maxDiskShare, smallestSegmentFile))
	if size < d.options.SegmentBytes {
		d.logger.Info("log segments are smaller than configured, to fit the disk",
			"log.segment.bytes", d.options.SegmentBytes, "used", size, "disk", total)
	}
	return min(size, d.options.MaxFileBytes), nil
}

// Options returns the options that the directory was opened with, defaults filled in.
func (d *Dir) Options() Options { return d.options }

// LogPath returns the directory of the main log.
func (d *Dir) LogPath() string { return filepath.Join(d.Path, "log") }

// ColdLogPath returns the directory of the cold log.
func (d *Dir) ColdLogPath() string { return filepath.Join(d.Path, "log", "cold") }

// SegmentPath returns the file of a segment of the main log or the cold log, by its first position.
func (d *Dir) SegmentPath(store uint8, first int64) string {
	dir := d.LogPath()
	if store == commitlog.StoreCold {
		dir = d.ColdLogPath()
	}
	return filepath.Join(dir, fmt.Sprintf("%020d.log", first))
}

// IndexPath returns the directory of the index.
func (d *Dir) IndexPath() string { return filepath.Join(d.Path, "index") }

// IndexOptions returns the options that open the index. The caller adds its callbacks.
func (d *Dir) IndexOptions() index.Options {
	return index.Options{
		Dir:           d.IndexPath(),
		FS:            d.options.IndexFS,
		MemTableBytes: d.options.MemTableBytes,
		CacheBytes:    d.options.CacheBytes,
		Log:           d.logger,
	}
}

// RemoveIndex deletes the index, which must be closed. The next start builds it again from the logs.
func (d *Dir) RemoveIndex() error {
	return index.Remove(d.options.IndexFS, d.IndexPath())
}

// CloseLogs closes both logs. What was appended is written first.
func (d *Dir) CloseLogs() error {
	return errors.Join(d.ColdLog.Close(), d.Log.Close())
}

// Unlock lets other processes use the directory.
func (d *Dir) Unlock() error { return d.lock.Close() }

// Close closes the logs and unlocks the directory.
func (d *Dir) Close() error {
	return errors.Join(d.CloseLogs(), d.Unlock())
}
