package broker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/backup"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
)

// restoringFile is in a data directory until its restore is complete. No broker serves clients from it meanwhile.
const restoringFile = "RESTORING"

// StartLockFile is the name of the empty file in a data directory that a server locks while it starts.
const StartLockFile = "LOCK.start"

// Restore says how a data directory is made from a backup, or from tiered storage.
type Restore struct {
	Backup  string // its folder
	DataDir string // it must be empty, or not exist

	// Tier has the settings of a broker that name its tiered storage. If it is not nil, it takes the place of Backup. A
	// broker that still writes there is fenced once the directory is ready. If it has uploaded more until then, the
	// directory is made again, so Repair and Prepare may be called twice.
	Tier map[string]string

	KeyFile string // the key for sealed secrets, which is copied into a data directory that has none; it may be empty

	IsNewCluster bool // the directory gets another cluster id

	// Repair is called if the backup was made from a damaged log, or if tiered storage has lost objects, to repair the
	// data directory. nil: such a source is refused, unless an earlier restore has given up those objects.
	Repair func() error

	// Prepare is called with a broker that runs on the restored data, without listeners. It may be nil.
	Prepare func(*Broker) error
}

// Restored says what a restore has found.
type Restored struct {
	Time      time.Time // of the backup
	ClusterID string

	// MayHaveLost is true if the broker of tiered storage was not stopped at Time, or if damage was given up.
	MayHaveLost bool
	Damage      []error // objects of tiered storage that were given up

	// ExpiredTopics have a retention.ms that is shorter than the age of the backup. A broker deletes their records soon
	// after its start.
	ExpiredTopics []string
}

// Run makes the data directory, and builds its index. Open transactions are aborted, and their producers fenced. If it
// fails, it leaves the directory empty.
func (r Restore) Run(ctx context.Context, log *slog.Logger) (Restored, error) {
	if r.Tier != nil {
		return r.runFromTier(ctx, log)
	}

	manifest, err := backup.ReadManifest(r.Backup)
	if err != nil {
		return Restored{}, err
	}
	if len(manifest.Damage) > 0 && r.Repair == nil {
		return Restored{}, fmt.Errorf("the log was damaged when the backup was made (%s): "+
			"use an earlier backup, or add --repair to give up the damaged records", manifest.Damage[0])
	}
	return r.fillDataDir(func() (Restored, error) { return r.fill(ctx, manifest, log) })
}

func (r Restore) runFromTier(ctx context.Context, log *slog.Logger) (Restored, error) {
	if r.IsNewCluster {
		return Restored{}, errors.New("a restore from tiered storage takes the place of the old broker, so it can't get a " +
			"new cluster id: for a copy, use penstock backup")
	}
	objects, err := openTierStore(r.DataDir, r.Tier)
	if err != nil {
		return Restored{}, err
	}
	defer objects.Close()

	var restored Restored
	fromTier := bucketlog.Restore{Store: objects, Path: r.DataDir, AcceptsDamage: r.Repair != nil, Undo: r.removeData}
	if fromTier.Repair = r.Repair; r.Repair == nil {
		fromTier.Repair = func() error {
			log.Warn("repeating the repair of an earlier restore with --repair: what that has given up stays lost")
			_, err := Repair(ctx, r.DataDir, log)
			return err
		}
	}
	fromTier.Finish = func(asOf time.Time) (err error) {
		restored, err = r.finish(ctx, Restored{Time: asOf}, log)
		return err
	}

	return r.fillDataDir(func() (Restored, error) {
		found, err := fromTier.Run(ctx, log)
		restored.MayHaveLost, restored.Damage = !found.WasStopped, found.Damage
		return restored, err
	})
}

// fillDataDir marks the data directory as being restored for as long as fill runs.
func (r Restore) fillDataDir(fill func() (Restored, error)) (Restored, error) {
	if err := r.claimDataDir(); err != nil {
		return Restored{}, err
	}

	restored, err := fill()
	if err != nil {
		return Restored{}, errors.Join(err, r.emptyDataDir())
	}
	if err := os.Remove(filepath.Join(r.DataDir, restoringFile)); err != nil {
		return Restored{}, err
	}
	return restored, disk.OS{}.SyncDir(r.DataDir)
}

// dataDirContent returns the names in the data directory, except those that a new file system or a failed start has left.
func (r Restore) dataDirContent() ([]string, error) {
	names, err := disk.OS{}.List(r.DataDir)
	return slices.DeleteFunc(names, func(name string) bool { return name == "lost+found" || name == StartLockFile }), err
}

// claimDataDir marks an empty data directory as being restored. Of two calls at the same time, one fails.
func (r Restore) claimDataDir() error {
	fsys := disk.OS{}
	if err := fsys.MkdirAll(r.DataDir); err != nil {
		return fmt.Errorf("making the data directory: %w", err)
	}
	names, err := r.dataDirContent()
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("%s is not empty, and a restore overwrites nothing: "+
			"move its files away, or choose another --data-dir", r.DataDir)
	}

	mark, err := fsys.Create(filepath.Join(r.DataDir, restoringFile))
	if err != nil {
		return err
	}
	return errors.Join(mark.Close(), fsys.SyncDir(r.DataDir))
}

// emptyDataDir removes what a failed restore has written. The mark goes last.
func (r Restore) emptyDataDir() error {
	if err := r.removeData(); err != nil {
		return err
	}
	return os.Remove(filepath.Join(r.DataDir, restoringFile))
}

// removeData removes all but the mark from the data directory.
func (r Restore) removeData() error {
	names, err := r.dataDirContent()
	for _, name := range names {
		if name != restoringFile {
			err = errors.Join(err, os.RemoveAll(filepath.Join(r.DataDir, name)))
		}
	}
	return err
}

func (r Restore) fill(ctx context.Context, manifest *backup.Manifest, log *slog.Logger) (Restored, error) {
	if err := manifest.CopyFiles(ctx, r.Backup, r.DataDir); err != nil {
		return Restored{}, err
	}
	meta := manifest.Meta
	if r.IsNewCluster {
		meta = meta.AsNewCluster()
	}
	if err := meta.WriteRestored(r.DataDir, manifest.Time); err != nil {
		return Restored{}, err
	}
	if len(manifest.Damage) > 0 {
		if err := r.Repair(); err != nil {
			return Restored{}, err
		}
	}

	return r.finish(ctx, Restored{Time: manifest.Time}, log)
}

// KeyFile returns where a data directory has the key for sealed secrets.
func KeyFile(dataDir string) string { return filepath.Join(dataDir, "keys", "secrets.key") }

// copyKey gives the data directory the key for sealed secrets, if it has none.
func (r Restore) copyKey() error {
	to := KeyFile(r.DataDir)
	if own, _ := os.Stat(to); own != nil || r.KeyFile == "" {
		return nil
	}

	key, err := os.ReadFile(r.KeyFile)
	if err != nil {
		return fmt.Errorf("reading the key for secrets: %w", err)
	}
	if err := (disk.OS{}).MkdirAll(filepath.Dir(to)); err != nil {
		return err
	}
	return disk.WriteAtomic(disk.OS{}, to, key)
}

// finish builds the index of a directory that has its logs, and completes what was found.
func (r Restore) finish(ctx context.Context, restored Restored, log *slog.Logger) (Restored, error) {
	if err := r.copyKey(); err != nil {
		return Restored{}, err
	}

	var prepareErr error
	err := runStopped(ctx, Config{DataDir: r.DataDir, Settings: r.Tier, rebuildIndex: true}, log, func(b *Broker) {
		restored.ClusterID, restored.ExpiredTopics = b.clusterID, b.topicsKeptShorterThan(time.Since(restored.Time))
		if r.Prepare != nil {
			prepareErr = r.Prepare(b)
		}
	})
	return restored, errors.Join(err, prepareErr)
}

// topicsKeptShorterThan returns the sorted names of the topics that delete records of an age.
func (b *Broker) topicsKeptShorterThan(age time.Duration) (names []string) {
	for _, t := range b.topics.All() {
		q, _ := t.Queue(0)
		if p, ok := b.store.Policy(q); ok && p.Delete && p.RetentionMs >= 0 && p.RetentionMs < age.Milliseconds() {
			names = append(names, t.Name)
		}
	}
	slices.Sort(names)
	return names
}

// checkRestoreIsComplete returns an error for a data directory whose restore runs, or was killed.
func checkRestoreIsComplete(dataDir string) error {
	if mark, _ := os.Stat(filepath.Join(dataDir, restoringFile)); mark == nil {
		return nil
	}
	return fmt.Errorf("the restore of %s is not complete: wait for it, or empty the folder and restore it again", dataDir)
}
