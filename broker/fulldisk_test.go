package broker

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// smallDiskDir is the environment variable with the directory on which a test mounts its own small file system.
const smallDiskDir = "PENSTOCK_TEST_SMALL_DISK"

// onSmallDisk runs a test on an empty file system of a size. For that it runs the test a second time, in a
// process with its own mounts.
func onSmallDisk(t *testing.T, size int64, test func(dir string)) {
	t.Helper()
	if dir := os.Getenv(smallDiskDir); dir != "" {
		if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
			t.Fatal(err)
		}
		if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", size)); err != nil {
			t.Fatal(err)
		}
		test(dir)
		return
	}

	thisTest := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.timeout=5m", "-test.run="+thisTest)
	cmd.Env = append(os.Environ(), smallDiskDir+"="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Cloneflags: unix.CLONE_NEWNS}
	if uid := os.Getuid(); uid != 0 {
		cmd.SysProcAttr.Cloneflags |= unix.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: uid, Size: 1}}
	}
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("in a mount namespace of its own (which needs root, or unprivileged user namespaces): %v\n%s", err, output)
	}
	if !strings.Contains(string(output), "--- PASS: "+t.Name()) {
		t.Fatalf("the test did not run:\n%s", output)
	}
}

// fillDisk writes a file until no byte is free on its file system.
func fillDisk(t *testing.T, name string) {
	t.Helper()
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	for _, size := range []int{1 << 20, 4096, 1} {
		for err = nil; err == nil; {
			_, err = f.Write(make([]byte, size))
		}
		if !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
	}
}

// produceSize produces a record of a size and returns the error, nil for success.
func (c *wireClient) produceSize(topic string, size int) error {
	c.t.Helper()
	builder := new(batch.Builder).Add(batch.Record{Time: time.Now().UnixMilli(), Value: make([]byte, size)})
	return kerr.ErrorForCode(c.produce(newProduceRequest(9, -1, topic, buildBatch(c.t, builder))).ErrorCode)
}

// produceUntilFull produces records of a size until one is refused because of the disk. It returns how many
// were accepted.
func (c *wireClient) produceUntilFull(topic string, size int) int {
	c.t.Helper()
	for accepted := 0; ; accepted++ {
		err := c.produceSize(topic, size)
		if errors.Is(err, kerr.KafkaStorageError) {
			return accepted
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
}

func hasStorageError(b *Broker, reason store.Reason) bool {
	var storageError *store.StorageError
	return errors.As(b.Health(), &storageError) && storageError.Reason == reason
}

// When the disk is completely full, the broker must delete what may be deleted, and accept records again
// without help.
func TestFullDiskIsFreedByRetention(t *testing.T) {
	tier.In(t, tier.Full)
	if testing.Short() {
		t.Skip("fills a file system")
	}
	onSmallDisk(t, 240<<20, func(dir string) {
		// Every segment also has records that are kept. So segments must be emptied before they can be deleted.
		f := fullDiskTest{t: t, dir: dir, retentionMs: "20000", hasKeptRecords: true}
		f.run(func(*Broker) {})
	})
}

func TestFullDiskIsFreedByDeletingATopic(t *testing.T) {
	if testing.Short() {
		t.Skip("fills a file system")
	}
	onSmallDisk(t, 240<<20, func(dir string) {
		f := fullDiskTest{t: t, dir: dir, retentionMs: "-1"}
		f.run(func(b *Broker) {
			if _, err := newAdmin(t, b).DeleteTopics(t.Context(), "goes"); err != nil {
				t.Fatal(err)
			}
		})
	})
}

// fullDiskTest fills the disk with the topic "goes", whose records may be deleted, and "ever", whose records may not.
type fullDiskTest struct {
	t              *testing.T
	dir            string
	retentionMs    string // of "goes"
	hasKeptRecords bool
}

// run fills the disk, calls free, and waits until the broker works again.
func (f fullDiskTest) run(free func(*Broker)) {
	t := f.t
	dataDir := filepath.Join(f.dir, "data")
	b := startBroker(t, dataDir, map[string]string{
		"log.retention.check.interval.ms": "200",
		"log.cleaner.backoff.ms":          "200",
		"auto.create.topics.enable":       "false",
	})
	createTopic(t, b, "goes", 1, "retention.ms", f.retentionMs)
	createTopic(t, b, "ever", 1, "retention.ms", "-1")
	reserveSize := func() int64 {
		info, err := os.Stat(filepath.Join(dataDir, "reserve"))
		if err != nil {
			return 0
		}
		return info.Size()
	}
	waitFor(t, "the reserve of disk space is there", func() bool { return reserveSize() == 64<<20 })

	c := dial(t, b)
	kept := 0
	for i := range 40 { // five segments
		if f.hasKeptRecords && i%4 == 0 {
			if err := c.produceSize("ever", 1000); err != nil {
				t.Fatal(err)
			}
			kept++
		}
		if err := c.produceSize("goes", 1_000_000); err != nil {
			t.Fatal(err)
		}
	}
	fillDisk(t, filepath.Join(f.dir, "others"))
	c.produceUntilFull("goes", 1_000_000)
	c.produceUntilFull("goes", 1000)
	if !hasStorageError(b, store.NoSpace) {
		t.Fatalf("health on the full disk: %v", b.Health())
	}

	free(b)
	testenv.Eventually(t, 2*time.Minute, "records are accepted again", func() bool {
		return c.produceSize("ever", 1_000_000) == nil
	})
	testenv.Eventually(t, 2*time.Minute, "the broker is healthy, and has a reserve again", func() bool {
		return b.Health() == nil && reserveSize() >= 16<<20
	})
	if f.hasKeptRecords {
		records := consume(t, b, "ever", kept+1, kgo.FetchMaxBytes(4<<20))
		if len(records[0].Value) != 1000 || len(records[kept].Value) != 1_000_000 {
			t.Fatalf("the records have %d bytes, and then %d", len(records[0].Value), len(records[kept].Value))
		}
	}
}

func TestBrokerRecoversFromMissingPermission(t *testing.T) {
	files := disk.NewMem()
	b := startBrokerWith(t, Config{DataDir: "/data", disk: files, indexFS: vfs.NewMem()})
	createTopic(t, b, "denied", 1)
	files.SetFault(func(op disk.Op, name string) error {
		if op == disk.OpCreate && strings.HasSuffix(name, ".log") {
			return syscall.EACCES
		}
		return nil
	})

	c := dial(t, b)
	c.produceUntilFull("denied", 1_000_000) // clients get the same error as on a full disk
	if !hasStorageError(b, store.NoPermission) || !strings.Contains(b.Health().Error(), "permission denied") {
		t.Fatal(b.Health())
	}

	files.SetFault(nil)
	waitFor(t, "records are accepted again", func() bool {
		return c.produceSize("denied", 1_000_000) == nil && b.Health() == nil
	})
}

// The default segments are large for a small disk. Still, most of the disk must be usable, and deleting a
// large topic must always make room again.
func TestSmallDiskWithDefaultSettings(t *testing.T) {
	tier.In(t, tier.Full)
	if testing.Short() {
		t.Skip("fills a file system")
	}
	const diskSize = 300 << 20
	onSmallDisk(t, diskSize, func(dir string) {
		b, err := Open(Config{
			DataDir:   filepath.Join(dir, "data"),
			Listeners: anyPort,
			Settings:  map[string]string{"log.cleaner.backoff.ms": "200"},
		}, discardLogs(), nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { stopBroker(t, b) })
		if err := b.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		createTopic(t, b, "table", 1, "cleanup.policy", "compact")
		c := dial(t, b)

		const rounds = 2
		for round := range rounds {
			createTopic(t, b, "large", 1)
			produceNumbered(t, b, "table", round, round+1)

			const recordSize = 5_000_000
			if used := c.produceUntilFull("large", recordSize) * recordSize; used < diskSize/3 {
				t.Fatalf("round %d: the disk was full after %d MB", round, used/1_000_000)
			}
			if _, err := newAdmin(t, b).DeleteTopics(t.Context(), "large"); err != nil {
				t.Fatal(err)
			}
			waitFor(t, "the broker is healthy again", func() bool { return b.Health() == nil })
		}

		if records := consume(t, b, "table", rounds); len(records) != rounds {
			t.Fatalf("%d records are left", len(records))
		}
	})
}
