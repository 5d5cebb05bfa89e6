package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/repair"
)

// Source is the content of a data directory at one moment. A segment that the broker removes later keeps its space on
// disk until it is copied, or until Close.
type Source struct {
	Manifest Manifest // Write completes it

	// Download returns the record batches of an evicted segment, see commitlog.SegmentFile.Rebuild. OnClose is called by
	// Close. Both are nil without tiered storage.
	Download func(ctx context.Context, locator []byte) ([]byte, error)
	OnClose  func()

	files []commitlog.SegmentFile // those of Manifest.Files that have not been copied yet
}

// OpenSource returns what is durable now in a directory whose store has started. The caller closes it.
func OpenSource(dir *datadir.Dir) (*Source, error) {
	defer dir.Log.PostponeRemovals()()
	defer dir.ColdLog.PostponeRemovals()()

	m := Manifest{Format: manifestFormat, Time: dir.Options().Now().UTC(), Meta: dir.Meta}
	m.LogEnd, m.ColdLogEnd = DurableEnds(dir)

	main, mainErr := dir.Log.OpenFiles(m.LogEnd)
	cold, coldErr := dir.ColdLog.OpenFiles(m.ColdLogEnd)
	key, keyErr := openKey(dir)
	s := &Source{Manifest: m, files: slices.Concat(main, cold, key)}
	if err := errors.Join(mainErr, coldErr, keyErr); err != nil {
		return nil, errors.Join(err, s.Close())
	}

	for _, f := range s.files {
		name, err := filepath.Rel(dir.Path, f.Path)
		if err != nil {
			return nil, errors.Join(err, s.Close())
		}
		file := File{Name: filepath.ToSlash(name), Size: f.DurableSize, FullSize: f.FullSize}
		s.Manifest.Files = append(s.Manifest.Files, file)
	}
	return s, nil
}

// DurableEnds returns the positions up to which both logs of a directory were durable at the same moment.
func DurableEnds(dir *datadir.Dir) (main, cold int64) {
	return durableEnds(dir.Log.Durable, dir.ColdLog.Durable)
}

// durableEnds returns the ends that both logs had at the same moment (invariant 1). The end of the cold log moves only
// with an fsync, so a second attempt is rare.
func durableEnds(mainEnd, coldEnd func() int64) (main, cold int64) {
	for {
		cold, main = coldEnd(), mainEnd()
		if coldEnd() == cold {
			return main, cold
		}
	}
}

// openKey opens the key for secrets, if the directory has one.
func openKey(dir *datadir.Dir) ([]commitlog.SegmentFile, error) {
	path := filepath.Join(dir.Path, keyFile)
	f, err := dir.Options().Disk.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("opening the key for secrets: %w", err)
	}

	size, err := f.Size()
	return []commitlog.SegmentFile{{File: f, Path: path, DurableSize: size, FullSize: size}}, err
}

// Close closes the files that were not copied.
func (s *Source) Close() error {
	if s.OnClose != nil {
		s.OnClose()
	}

	files := s.files
	s.files = nil
	return commitlog.CloseFiles(files)
}

// Write makes a backup in an empty folder, and reads it again to find damage. It tells progress how many bytes it has
// copied since the last call. It can be called once.
func (s *Source) Write(ctx context.Context, folder string, progress func(int64)) (err error) {
	m := &s.Manifest
	for i := range m.Files {
		file, source := &m.Files[i], s.files[0]
		s.files = s.files[1:]

		err := createFile(filepath.Join(folder, file.Name), file.Size, func(w io.Writer) (err error) {
			content, release := s.contentOf(ctx, source)
			defer release()
			file.checksum, err = copyWithChecksum(ctx, w, io.LimitReader(content, file.Size), progress)
			return err
		})
		if err := errors.Join(err, source.Close()); err != nil {
			return fmt.Errorf("copying %s: %w", source.Path, err)
		}
	}

	if m.Damage, err = findDamage(ctx, folder, m); err != nil {
		return fmt.Errorf("reading the copy: %w", err)
	}
	return m.write(folder)
}

// contentOf returns the content of a segment's file. That of an evicted segment is downloaded, so a backup needs no tiered
// storage. The caller calls release when it has read enough.
func (s *Source) contentOf(ctx context.Context, f commitlog.SegmentFile) (content io.Reader, release func()) {
	if !f.IsEvicted { // the file may end early, and the log reads zeros there
		return io.MultiReader(io.NewSectionReader(f, 0, f.DurableSize), zeros{}), func() {}
	}

	r, w := io.Pipe()
	var rebuilding sync.WaitGroup
	rebuilding.Go(func() {
		w.CloseWithError(f.Rebuild(w, func(locator []byte) ([]byte, error) { return s.Download(ctx, locator) }))
	})
	return r, func() {
		_ = r.Close() // it never fails
		rebuilding.Wait()
	}
}

// zeros is an endless reader of zeros.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// findDamage checks every frame of a backup. The checksums of its files only tell that they equal those of the broker.
func findDamage(ctx context.Context, folder string, m *Manifest) (damage []string, err error) {
	const (
		anySegmentBytes = 1 << 20 // it matters only for writing
		maxPlaces       = 100
	)
	open := func(dir string, store byte) (*commitlog.Log, error) {
		return commitlog.Open(commitlog.Options{
			FS:           disk.OS{},
			Dir:          filepath.Join(folder, dir),
			LogUUID:      m.Meta.LogUUID,
			Store:        store,
			SegmentBytes: anySegmentBytes,
			Log:          slog.New(slog.DiscardHandler),
		})
	}
	main, mainErr := open("log", commitlog.StoreMain)
	cold, coldErr := open("log/cold", commitlog.StoreCold)
	if err := errors.Join(mainErr, coldErr); err != nil {
		return nil, err // no file is open yet
	}

	report, err := repair.VerifyLogs(ctx, main, cold)
	if err := errors.Join(err, main.Close(), cold.Close()); err != nil {
		return nil, err
	}

	// After a crash an invalid end is normal. Here all of it was durable.
	damage = report.Problems[:min(len(report.Problems), maxPlaces)]
	if report.Log.End < m.LogEnd {
		damage = append(damage, fmt.Sprintf("the log is damaged from position %d to its end", report.Log.End))
	}
	if report.ColdLog.Frames > 0 && report.ColdLog.End < m.ColdLogEnd {
		damage = append(damage, fmt.Sprintf("the cold log is damaged from position %d to its end", report.ColdLog.End))
	}
	return damage, nil
}
