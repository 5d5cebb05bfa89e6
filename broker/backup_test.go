package broker

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/backup"
	"github.com/penstockio/penstock/internal/test/tier"
)

func startBrokerWithBackups(t *testing.T, settings map[string]string) *Broker {
	t.Helper()
	return startBrokerWith(t, Config{DataDir: t.TempDir(), BackupDirs: []string{t.TempDir()}, Settings: settings})
}

// makeBackup returns the status of a backup that was completed.
func makeBackup(t *testing.T, b *Broker, name string) (status BackupStatus) {
	t.Helper()
	if _, err := b.StartBackup(name); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the backup has ended", func() bool {
		status, _ = b.LastBackup()
		return status.HasEnded
	})
	if status.Err != nil || status.CopiedBytes != status.Bytes {
		t.Fatalf("the backup has ended with %+v", status)
	}
	return status
}

func startRestored(t *testing.T, folder string) *Broker {
	t.Helper()
	dir := t.TempDir()
	if _, err := (Restore{Backup: folder, DataDir: dir}).Run(t.Context(), discardLogs()); err != nil {
		t.Fatal(err)
	}
	return startBroker(t, dir, nil)
}

// TestBackupUnderLoad makes backups while clients of all kinds work, and while segments are compacted, relocated and
// removed. A restored broker must have all that was acknowledged before its backup began.
func TestBackupUnderLoad(t *testing.T) {
	tier.In(t, tier.Quick, tier.Oracle)
	rounds := 1
	if tier.IsLong() {
		rounds = 10
	}
	b := startBrokerWithBackups(t, constantMaintenance)
	w := newWorkload(t, b.Addr())
	w.createTopics()
	ctx, stop := context.WithCancel(t.Context())
	defer w.clients.Wait()
	defer stop()
	w.startClients(ctx)
	startShortLivedRecords(ctx, t, b, w)

	known := map[string]*workload{} // by the folder of a backup
	for i := range rounds {
		before := w.knownNow()
		known[backUpAcrossRemoval(t, b)] = before

		before = w.knownNow()
		status := makeBackup(t, b, fmt.Sprint(i))
		known[status.Path] = before
		if len(status.Damage) > 0 {
			t.Error(status.Damage)
		}
	}
	stop()
	w.clients.Wait()

	hasColdLog := false
	for folder, before := range known {
		cold, _ := os.ReadDir(filepath.Join(folder, "log", "cold"))
		hasColdLog = hasColdLog || len(cold) > 0

		restored := startRestored(t, folder)
		before.addr, before.sentOffsets = restored.Addr(), w.sentOffsets
		for name, outcome := range w.transactions {
			if outcome == txnCommitted && before.transactions[name] != txnCommitted {
				outcome = txnUnknown // it may have ended after the backup
			}
			before.transactions[name] = outcome
		}
		before.check()
		stopBroker(t, restored)
	}
	if !hasColdLog {
		t.Error("nothing was relocated before any backup")
	}
	t.Log(w.summary())
}

// startShortLivedRecords fills segments with records that are soon deleted, so that the others are relocated.
func startShortLivedRecords(ctx context.Context, t *testing.T, b *Broker, w *workload) {
	createTopic(t, b, "short-lived", 1, "retention.ms", "1")
	client := newClient(t, b, kgo.DefaultProduceTopic("short-lived"), kgo.ProducerBatchCompression(kgo.NoCompression()))
	w.clients.Go(func() {
		for ctx.Err() == nil {
			client.ProduceSync(ctx, &kgo.Record{Value: make([]byte, 50_000)})
		}
	})
}

// knownNow returns a copy of what the broker has told the clients so far.
func (w *workload) knownNow() *workload {
	w.mu.Lock()
	defer w.mu.Unlock()
	return &workload{
		t:                w.t,
		acknowledged:     maps.Clone(w.acknowledged),
		consumed:         maps.Clone(w.consumed),
		committedRead:    maps.Clone(w.committedRead),
		lastNumbers:      maps.Clone(w.lastNumbers),
		transactions:     maps.Clone(w.transactions),
		committedOffsets: maps.Clone(w.committedOffsets),
	}
}

// backUpAcrossRemoval makes a backup that copies only after the broker has removed one of its segments.
func backUpAcrossRemoval(t *testing.T, b *Broker) (folder string) {
	t.Helper()
	source, err := b.store.OpenBackup()
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()

	waitFor(t, "a segment of the backup was removed", func() bool {
		return slices.ContainsFunc(source.Manifest.Files, func(f backup.File) bool {
			_, err := os.Stat(filepath.Join(b.backups.dataDir, f.Name))
			return err != nil
		})
	})
	folder = t.TempDir()
	if err := source.Write(t.Context(), folder, func(int64) {}); err != nil {
		t.Fatal(err)
	}
	return folder
}

func TestARestoredBrokerKeepsOldClientsFromDoingHarm(t *testing.T) {
	b := startBrokerWithBackups(t, nil)
	createTopic(t, b, txnTestTopic, 1)
	producer := newClient(t, b, kgo.TransactionalID(txnTestID), kgo.DefaultProduceTopic(txnTestTopic))
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	half := kgo.StringRecord("the first half of a transaction")
	if err := producer.ProduceSync(t.Context(), half).FirstErr(); err != nil {
		t.Fatal(err)
	}
	folder := makeBackup(t, b, "a").Path
	var lastLostID int64
	for range 1500 { // more than are reserved at a time
		lastLostID, _ = b.txns.NewProducerID(t.Context())
	}

	restored := startRestored(t, folder)

	old := &txnClient{wireClient: dial(t, restored), producerID: half.ProducerID, epoch: half.ProducerEpoch}
	checkError(t, "committing the half", old.commit(3, old.epoch), kerr.ProducerFenced)
	checkError(t, "going on with the old id", old.initProducerID(5, old.producerID, old.epoch), kerr.ProducerFenced)
	checkError(t, "starting again", old.initProducerID(5, -1, -1), nil)
	if old.producerID <= lastLostID {
		t.Errorf("producer id %d was given before the restore, too", old.producerID)
	}

	produceNumbered(t, restored, txnTestTopic, 0, 1)
	first := consume(t, restored, txnTestTopic, 1, kgo.FetchIsolationLevel(kgo.ReadCommitted()))[0]
	if first.Offset == half.Offset || first.LeaderEpoch <= half.LeaderEpoch {
		t.Errorf("the first committed record is %q with leader epoch %d", first.Value, first.LeaderEpoch)
	}
	if restored.ClusterID() != b.ClusterID() {
		t.Error("the cluster id has changed")
	}
}

func TestBackupsAreMadeOnlyInAllowedFolders(t *testing.T) {
	b := startBrokerWithBackups(t, nil)
	allowed, outside := b.backups.folders[0], t.TempDir()
	if err := os.Symlink(outside, filepath.Join(allowed, "link")); err != nil {
		t.Fatal(err)
	}

	for _, path := range []string{
		"", ".", "..", "../a", "link", "link/a", "a/b", "a\x00",
		allowed, allowed + "x/a", allowed + "/../a", outside + "/a", b.backups.dataDir + "/a",
	} {
		if _, err := b.StartBackup(path); !errors.Is(err, ErrBackupPath) {
			t.Errorf("%q: %v", path, err)
		}
	}
	if _, err := startBroker(t, t.TempDir(), nil).StartBackup(outside + "/a"); !errors.Is(err, ErrBackupPath) {
		t.Errorf("without allowed folders: %v", err)
	}
	for _, folder := range []string{"relative", outside, outside + "/backups", allowed + "/link"} {
		if Check(Config{DataDir: outside, BackupDirs: []string{folder}}, discardLogs()) == nil {
			t.Errorf("broker.backup.dirs=%s was accepted", folder)
		}
	}
}

func TestACanceledBackupLeavesNothing(t *testing.T) {
	b := startBrokerWithBackups(t, nil)
	source, err := b.store.OpenBackup()
	if err != nil {
		t.Fatal(err)
	}
	folder := t.TempDir()
	ctx, cancel := context.WithCancelCause(t.Context())
	b.backups.last, b.backups.done = &BackupStatus{Path: folder}, make(chan struct{})
	b.backups.cancel = func(cause error) {
		cancel(cause)
		b.writeBackup(ctx, source, folder) // so it can't end before it is canceled
		b.backups.cancel = nil
	}

	_, secondErr := b.StartBackup("second")
	b.CancelBackup()

	status, _ := b.LastBackup()
	if _, err := os.Stat(folder); err == nil || !errors.Is(status.Err, ErrBackupCanceled) {
		t.Errorf("the folder is left, or the status is wrong: %v, %+v", err, status)
	}
	if !errors.Is(secondErr, ErrBackupRunning) {
		t.Errorf("a second backup at the same time: %v", secondErr)
	}
}

func changeFile(t *testing.T, path string, change func([]byte) []byte) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err == nil {
		err = os.WriteFile(path, change(content), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestRestoreRefusesWhatIsNotTheBackup(t *testing.T) {
	const segment = "log/00000000000000000000.log"
	b := startBrokerWithBackups(t, nil)
	original := makeBackup(t, b, "a").Path
	flip := func(b []byte) []byte { b[len(b)-1]++; return b }

	for _, test := range []struct {
		name, file string
		change     func([]byte) []byte // nil: the file is removed
		want       string
	}{
		{"a changed segment", segment, flip, "does not match its checksum"},
		{"a shorter segment", segment, func(b []byte) []byte { return b[:len(b)-1] }, "does not match its checksum"},
		{"a longer segment", segment, func(b []byte) []byte { return append(b, 0) }, "does not match its checksum"},
		{"a missing segment", segment, nil, "no such file"},
		{"a changed manifest", "backup.json", flip, "does not match its checksum"},
		{"an interrupted backup", "SHA256SUMS", nil, "not completed"},
	} {
		folder, dir := t.TempDir(), t.TempDir()
		if err := os.CopyFS(folder, os.DirFS(original)); err != nil {
			t.Fatal(err)
		}
		if test.change != nil {
			changeFile(t, filepath.Join(folder, test.file), test.change)
		} else if err := os.Remove(filepath.Join(folder, test.file)); err != nil {
			t.Fatal(err)
		}

		_, err := Restore{Backup: folder, DataDir: dir}.Run(t.Context(), discardLogs())

		if left, _ := os.ReadDir(dir); !strings.Contains(fmt.Sprint(err), test.want) || len(left) > 0 {
			t.Errorf("%s: %v, and %v is left", test.name, err, left)
		}
	}

	if _, err := (Restore{Backup: original, DataDir: b.backups.dataDir}).Run(t.Context(), discardLogs()); err == nil {
		t.Error("a data directory was overwritten")
	}
	if _, err := Open(Config{DataDir: original}, discardLogs(), nil); !strings.Contains(fmt.Sprint(err), "is a backup") {
		t.Errorf("starting on the backup itself: %v", err)
	}

	forged := []byte(`{"format":1,"files":[{"name":"../outside"}]}`)
	changeFile(t, original+"/backup.json", func([]byte) []byte { return forged })
	changeFile(t, original+"/SHA256SUMS", func([]byte) []byte {
		return fmt.Appendf(nil, "%x  backup.json\n", sha256.Sum256(forged))
	})
	if _, err := backup.ReadManifest(original); !strings.Contains(fmt.Sprint(err), "no file of a backup") {
		t.Errorf("a forged manifest: %v", err)
	}
}

func TestRestoreTakesAFolderInWhichAServerHasFailedToStart(t *testing.T) {
	b, dir := startBrokerWithBackups(t, nil), t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, StartLockFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	restored, err := Restore{Backup: makeBackup(t, b, "a").Path, DataDir: dir}.Run(t.Context(), discardLogs())

	if err != nil || restored.ClusterID != b.ClusterID() {
		t.Errorf("the restore has ended with %+v, %v", restored, err)
	}
}

func TestRestoreOfACopyNamesExpiredTopicsAndKeepsOthersOut(t *testing.T) {
	b := startBrokerWithBackups(t, nil)
	createTopic(t, b, "brief", 1, "retention.ms", "1")
	createTopic(t, b, "compacted", 1, "retention.ms", "1", "cleanup.policy", "compact")
	createTopic(t, b, "long", 1)
	status := makeBackup(t, b, "a")
	waitFor(t, "the backup is older than the retention", func() bool { return time.Since(status.Time) > 2*time.Millisecond })

	dir := t.TempDir()
	var startErr error
	restored, err := Restore{Backup: status.Path, DataDir: dir, IsNewCluster: true, Prepare: func(*Broker) error {
		_, startErr = Open(Config{DataDir: dir}, discardLogs(), nil)
		return nil
	}}.Run(t.Context(), discardLogs())

	if err != nil || restored.ClusterID == b.ClusterID() || !slices.Equal(restored.ExpiredTopics, []string{"brief"}) {
		t.Errorf("the restore has ended with %+v, %v", restored, err)
	}
	if !strings.Contains(fmt.Sprint(startErr), "not complete") {
		t.Errorf("a start during the restore: %v", startErr)
	}
}

func TestBackupOfADamagedLogSaysSo(t *testing.T) {
	dir := t.TempDir()
	makeDamagedLog(t, dir)
	b := startBrokerWith(t, Config{DataDir: dir, BackupDirs: []string{t.TempDir()}})

	status := makeBackup(t, b, "a")

	restore := Restore{Backup: status.Path, DataDir: t.TempDir()}
	if _, err := restore.Run(t.Context(), discardLogs()); len(status.Damage) == 0 || err == nil {
		t.Fatalf("the damage is %q, and the restore has ended with %v", status.Damage, err)
	}
	restore.Repair = func() error {
		_, err := Repair(t.Context(), restore.DataDir, discardLogs())
		return err
	}
	if _, err := restore.Run(t.Context(), discardLogs()); err != nil {
		t.Error(err)
	}
}
