package broker

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/test/tier"
)

// tierSettings returns the settings of a broker with small segments, which uploads and evicts at once.
func tierSettings(url string) map[string]string {
	return map[string]string{
		TierURL:           url,
		tierUploadMs:      "20",
		tierDeleteDelayMs: "1",
		segmentBytes:      "262144",
		messageMaxBytes:   "65536",
		cleanerBackoffMs:  "100",
	}
}

// remoteTopic has the settings of a topic that keeps nothing on the disk.
var remoteTopic = []string{"remote.storage.enable", "true", "local.retention.bytes", "0"}

// bulkyValue returns the value of the record with a number.
func bulkyValue(i int) []byte { return bytes.Repeat(fmt.Appendf(nil, "%09d ", i), 100) }

// bulkyProducer has the options with which records take their full size, in batches that small segments accept.
var bulkyProducer = []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(16 << 10)}

// produceBulky produces the records with the numbers from one up to another. Their timestamps are a ms apart.
func produceBulky(t *testing.T, b *Broker, topic string, from, to int, firstTime time.Time) {
	t.Helper()
	var records []*kgo.Record
	for i := from; i < to; i++ {
		at := firstTime.Add(time.Duration(i) * time.Millisecond)
		records = append(records, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i%10), Value: bulkyValue(i), Timestamp: at})
	}
	if err := newClient(t, b, bulkyProducer...).ProduceSync(withTimeout(t, time.Minute), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func checkBulky(t *testing.T, b *Broker, topic string, n int) {
	t.Helper()
	for i, r := range consume(t, b, topic, n) {
		if r.Offset != int64(i) || !bytes.Equal(r.Value, bulkyValue(i)) {
			t.Fatalf("record %d has offset %d and the value %.20q", i, r.Offset, r.Value)
		}
	}
}

// offsetOf returns the offset of partition 0 in the response of a ListOffsets request.
func offsetOf(t *testing.T, topic string) func(kadm.ListedOffsets, error) int64 {
	return func(offsets kadm.ListedOffsets, err error) int64 {
		t.Helper()
		if err != nil || offsets.Error() != nil {
			t.Fatal(err, offsets.Error())
		}
		return offsets[topic][0].Offset
	}
}

func TestClientsReadWhatHasLeftTheDisk(t *testing.T) {
	tier.In(t, tier.Full)
	const records = 2000
	dir, backups, began := t.TempDir(), t.TempDir(), time.Now().Truncate(time.Millisecond)
	cfg := Config{DataDir: dir, Settings: tierSettings("file://" + t.TempDir()), BackupDirs: []string{backups}}
	b := startBrokerWith(t, cfg)
	createTopic(t, b, "history", 1, remoteTopic...)
	produceBulky(t, b, "history", 0, records, began)

	admin, offset := newAdmin(t, b), offsetOf(t, "history")
	waitFor(t, "most records have left the disk", func() bool {
		return offset(admin.ListLocalLogStartOffsets(t.Context(), "history")) > records*3/4
	})
	waitFor(t, "all records are uploaded", func() bool {
		return offset(admin.ListLatestRemoteOffsets(t.Context(), "history")) == records-1
	})
	if start := offset(admin.ListStartOffsets(t.Context(), "history")); start != 0 {
		t.Errorf("the topic begins at %d", start)
	}
	if found := offset(admin.ListOffsetsAfterMilli(t.Context(), began.UnixMilli()+123, "history")); found != 123 {
		t.Errorf("the search by time finds offset %d", found)
	}
	checkBulky(t, b, "history", records)

	// A backup has everything, and needs no tiered storage.
	if _, err := b.StartBackup("full"); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the backup has ended", func() bool { status, _ := b.LastBackup(); return status.HasEnded })
	if status, _ := b.LastBackup(); status.Err != nil || len(status.Damage) > 0 {
		t.Fatalf("the backup is %+v", status)
	}
	fromBackup := t.TempDir()
	restore := Restore{Backup: filepath.Join(backups, "full"), DataDir: fromBackup}
	if _, err := restore.Run(t.Context(), discardLogs()); err != nil {
		t.Fatal(err)
	}
	checkBulky(t, startBroker(t, fromBackup, nil), "history", records)

	stopBroker(t, b)
	if err := Reindex(t.Context(), dir, discardLogs()); err != nil {
		t.Fatal(err)
	}
	checkBulky(t, startBrokerWith(t, cfg), "history", records)
}

func TestAShareGroupGetsMessagesThatHaveLeftTheDisk(t *testing.T) {
	tier.In(t, tier.Full)
	dir, settings := t.TempDir(), tierSettings("file://"+t.TempDir())
	b := startBroker(t, dir, settings)
	createTopic(t, b, "jobs", 1, remoteTopic...)
	produceBulky(t, b, "jobs", 0, 400, time.Now())
	admin := newAdmin(t, b)
	waitFor(t, "the first messages have left the disk", func() bool {
		return offsetOf(t, "jobs")(admin.ListLocalLogStartOffsets(t.Context(), "jobs")) > 0
	})
	stopBroker(t, b) // the end of the log is in memory until then

	b = startBroker(t, dir, settings)
	if err := dial(t, b).alterGroup("workers", "share.auto.offset.reset=earliest"); err != nil {
		t.Fatal(err)
	}
	member := joinWorkers(t, b, "a")
	request := member.newFetch(1)
	request.MaxWaitMillis = 30_000

	if got := member.mustFetch(request); len(got) == 0 || got[0].Offset != 0 {
		t.Errorf("the fetch returns %s", describeDeliveries(got))
	}
}

func TestARestoreFromTieredStorageBringsBackTopicsAndGroups(t *testing.T) {
	tier.In(t, tier.Full)
	settings := tierSettings("file://" + t.TempDir())
	oldDir := t.TempDir()
	old := startBroker(t, oldDir, settings)
	createTopic(t, old, "local", 1, "retention.ms", "-1")
	produceBulky(t, old, "local", 0, 500, time.Now())
	var committed kadm.Offsets
	committed.AddOffset("local", 0, 321, -1)
	if err := newAdmin(t, old).CommitAllOffsets(t.Context(), "readers", committed); err != nil {
		t.Fatal(err)
	}
	acknowledged := time.Now().Add(time.Millisecond)
	waitFor(t, "the offset is uploaded", func() bool {
		produceNumbered(t, old, "other", 0, 1)
		status, err := InspectTier(t.Context(), settings)
		return err == nil && status.Time.After(acknowledged)
	})

	dir := t.TempDir()
	restored, err := Restore{Tier: settings, DataDir: dir}.Run(t.Context(), discardLogs())
	if err != nil || !restored.MayHaveLost || restored.ClusterID != old.ClusterID() {
		t.Fatalf("the restore returns %+v, %v", restored, err)
	}
	waitFor(t, "the old broker is fenced", func() bool { return old.Health() != nil })
	stopBroker(t, old)
	if old = startBroker(t, oldDir, settings); old.Health() == nil {
		t.Error("the old broker is healthy after a restart")
	}
	checkBulky(t, old, "local", 500)

	b := startBroker(t, dir, settings)
	admin := newAdmin(t, b)
	if offsets, err := admin.FetchOffsets(t.Context(), "readers"); err != nil || offsets["local"][0].At != 321 {
		t.Errorf("the group has %+v, %v", offsets, err)
	}
	produceBulky(t, b, "local", 500, 600, time.Now())
	checkBulky(t, b, "local", 600)
	waitFor(t, "a topic without remote storage is on the disk again", func() bool {
		return offsetOf(t, "local")(admin.ListLocalLogStartOffsets(t.Context(), "local")) == 0
	})

	stopBroker(t, b)
	restored, err = Restore{Tier: settings, DataDir: t.TempDir()}.Run(t.Context(), discardLogs())
	if err != nil || restored.MayHaveLost {
		t.Errorf("after a stop the restore returns %+v, %v", restored, err)
	}
}

func TestARestoreThatFailsLeavesTheBucketAsItWas(t *testing.T) {
	tier.In(t, tier.Full)
	folder, oldDir := t.TempDir(), t.TempDir()
	settings := tierSettings("file://" + folder)
	old := startBroker(t, oldDir, settings)
	produceNumbered(t, old, "events", 0, 10)
	stopBroker(t, old)
	before, _ := disk.OS{}.List(folder)

	failure := errors.New("the last step fails")
	restore := Restore{Tier: settings, DataDir: t.TempDir(), Prepare: func(*Broker) error { return failure }}
	if _, err := restore.Run(t.Context(), discardLogs()); !errors.Is(err, failure) {
		t.Fatalf("the restore returns %v", err)
	}

	if after, _ := (disk.OS{}).List(folder); len(before) == 0 || !slices.Equal(before, after) {
		t.Errorf("the bucket had %v, and has %v", before, after)
	}
}

func TestARestoreHasWhatTheOldBrokerUploadsMeanwhile(t *testing.T) {
	tier.In(t, tier.Full)
	oldDir, dir, settings := t.TempDir(), t.TempDir(), tierSettings("file://"+t.TempDir())
	produce := func(from, to int) {
		old := startBroker(t, oldDir, settings)
		produceBulky(t, old, "events", from, to, time.Now())
		stopBroker(t, old)
	}
	old := startBroker(t, oldDir, settings)
	createTopic(t, old, "events", 1)
	stopBroker(t, old)
	produce(0, 10)

	meanwhile := sync.OnceFunc(func() { produce(10, 20) })
	restore := Restore{Tier: settings, DataDir: dir, Prepare: func(*Broker) error { meanwhile(); return nil }}
	if restored, err := restore.Run(t.Context(), discardLogs()); err != nil || restored.MayHaveLost {
		t.Fatalf("the restore returns %+v, %v", restored, err)
	}

	checkBulky(t, startBroker(t, dir, settings), "events", 20)
}

func TestWhatARestoreHasGivenUpNeedsNoSecondRepair(t *testing.T) {
	tier.In(t, tier.Full)
	folder := t.TempDir()
	settings := tierSettings("file://" + folder)
	settings[tierDeleteDelayMs] = "3600000"

	// The records are there before the first upload, so timing does not decide which objects hold them.
	oldDir, withoutTier := t.TempDir(), maps.Clone(settings)
	delete(withoutTier, TierURL)
	old := startBroker(t, oldDir, withoutTier)
	createTopic(t, old, "events", 1)
	produceBulky(t, old, "events", 0, 900, time.Now())
	stopBroker(t, old)
	old = startBroker(t, oldDir, settings)
	waitFor(t, "the first upload is complete", func() bool { _, err := InspectTier(t.Context(), settings); return err == nil })
	stopBroker(t, old)
	removeObjectsWith(t, folder, bulkyValue(400))

	dir := t.TempDir()
	withRepair := Restore{Tier: settings, DataDir: dir, Repair: func() error {
		_, err := Repair(t.Context(), dir, discardLogs())
		return err
	}}
	if restored, err := withRepair.Run(t.Context(), discardLogs()); err != nil || len(restored.Damage) == 0 {
		t.Fatalf("the restore with a repair returns %+v, %v", restored, err)
	}

	for range 2 {
		if status, err := VerifyTier(t.Context(), settings); err != nil || len(status.Damage) > 0 {
			t.Fatalf("verify returns %+v, %v", status, err)
		}
		dir = t.TempDir()
		restored, err := Restore{Tier: settings, DataDir: dir}.Run(t.Context(), discardLogs())
		if err != nil || !restored.MayHaveLost {
			t.Fatalf("a later restore returns %+v, %v", restored, err)
		}
	}
	b := startBroker(t, dir, settings)
	if end := offsetOf(t, "events")(newAdmin(t, b).ListEndOffsets(t.Context(), "events")); end != 900 {
		t.Errorf("the topic ends at %d", end)
	}
	stopBroker(t, b)
	if _, err := (Restore{Tier: settings, DataDir: t.TempDir()}).Run(t.Context(), discardLogs()); err != nil {
		t.Errorf("after a start the restore returns %v", err)
	}
}

// removeObjectsWith removes the files of a folder that hold a value.
func removeObjectsWith(t *testing.T, folder string, value []byte) {
	t.Helper()
	names, err := disk.OS{}.List(folder)
	for _, name := range names {
		if content, _ := os.ReadFile(filepath.Join(folder, name)); bytes.Contains(content, value) {
			err = errors.Join(err, os.Remove(filepath.Join(folder, name)))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestABrokerWorksWhileItsFolderIsMissing(t *testing.T) {
	tier.In(t, tier.Full)
	folder := filepath.Join(t.TempDir(), "mounted")
	b := startBroker(t, t.TempDir(), tierSettings("file://"+folder))
	produceNumbered(t, b, "events", 0, 10)
	isWarned := func() bool {
		return slices.ContainsFunc(b.Warnings(), func(w string) bool { return strings.Contains(w, "create or mount it") })
	}

	waitFor(t, "there is a warning", isWarned)
	if err := b.Health(); err != nil {
		t.Errorf("the broker is unhealthy: %v", err)
	}

	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the warning has ended", func() bool { return !isWarned() })
}

func TestTierSettingsAreCheckedAndNoSecretIsShown(t *testing.T) {
	const secret = "very-secret"
	dir := t.TempDir()
	for want, settings := range map[string]map[string]string{
		"must be file:///":           {TierURL: "http://" + secret},
		"neither credentials":        {TierURL: "s3://key:" + secret + "@bucket/prefix"},
		"lies in the data directory": {TierURL: "file://" + dir + "/tier"},
		"must be set together":       {TierURL: "s3://bucket", tierSecretKey: secret},
		"must be http(s)":            {TierURL: "s3://bucket", tierEndpoint: "https://key:" + secret + "@127.0.0.1"},
		"want a whole number":        {tierUploadMs: "0"},
	} {
		err := Check(Config{DataDir: dir, Settings: settings}, discardLogs())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret) {
			t.Errorf("%v: got %v, want %q", slices.Collect(maps.Keys(settings)), err, want)
		}
	}

	values, err := resolveSettings(map[string]string{tierAccessKey: secret, tierSecretKey: secret}, discardLogs())
	if err != nil || strings.Contains(fmt.Sprint(values.describe()), secret) {
		t.Errorf("DescribeConfigs shows a secret, or the settings are refused: %v", err)
	}
}
