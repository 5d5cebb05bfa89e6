package pipelines

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestAServerInTheDirectoryOfSyncAsksForAConfigProvider(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE t (id INTEGER PRIMARY KEY, email TEXT); INSERT INTO t VALUES (1, 'a')")
	p.variables = []string{"SHOP_FILE=" + filepath.Base(db.url)}
	source := strings.Replace(db.url, filepath.Base(db.url), "${env:SHOP_FILE}", 1)
	p.useFile(db, "name: shop\nsource: {url: '"+source+"', changes: poll}\ntargets: {copy: {url: 'TARGET0'}}\n")
	p.once()

	s := &server{Penstock: testenv.NewPenstock(t, []string{"jdbc"}), t: t, file: api.Pipeline{Name: "shop"}}
	must(t, os.Rename(filepath.Join(p.folder, "state"), filepath.Join(s.Dir, "data")))
	s.Env = p.variables
	s.Start(t)

	status := s.await("the source has failed", func(status api.PipelineStatus) bool { return status.Source.State == api.Failed })
	for _, want := range []string{"${env:SHOP_FILE}", "config.providers=env config.providers.env.class=EnvVarConfigProvider"} {
		if !strings.Contains(status.Source.Problem, want) {
			t.Errorf("the problem lacks %q: %s", want, status.Source.Problem)
		}
	}
}

func TestDeletingAPipelineFreesTheFilesOfItsTopics(t *testing.T) {
	tier.In(t, tier.Full)
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE t (id INTEGER PRIMARY KEY, data BLOB); INSERT INTO t VALUES (0, NULL)")
	p.useFile(db, "name: shop\nsource: {url: 'SOURCE', changes: poll}\ntargets: {copy: {url: 'TARGET0'}}\n")
	p.variables = []string{"PENSTOCK_BROKER_LOG_CLEANER_BACKOFF_MS=3600000"} // so that only the delete frees anything
	p.once()
	db.exec("INSERT INTO t SELECT n, randomblob(20000) FROM " + sqliteSeries)
	p.once()
	before := sizeOfFolder(t, filepath.Join(p.folder, "state"))

	p.expectPrinted([]string{"pipeline", "delete", "shop", "--yes"}, 0, "deleted", "you can remove the folder")

	if after := sizeOfFolder(t, filepath.Join(p.folder, "state")); before-after < 30<<20 {
		t.Errorf("60 MB have passed, and the delete has taken the folder from %d to %d bytes", before, after)
	}
}

func newPolledPipeline(t *testing.T) *pipeline {
	db, p := newSQLiteSource(t, newTarget(t, sqlite))
	db.exec("CREATE TABLE t (id INTEGER PRIMARY KEY); INSERT INTO t VALUES (1)")
	p.useFile(db, "name: shop\nsource: {url: 'SOURCE', changes: poll}\ntargets: {copy: {url: 'TARGET0'}}\n")
	p.once()
	return p
}

// A monitor may ask for the status while a supervisor starts the pipeline.
func TestSyncAndACommandStartTogetherInOneDataDirectory(t *testing.T) {
	tier.In(t, tier.Full)
	p := newPolledPipeline(t)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()

	// With a negative delay, the command starts before sync.
	for _, milliseconds := range []int{-150, -50, -10, 0, 10, 50, 150} {
		delay := time.Duration(milliseconds) * time.Millisecond
		printed := make(chan string, 1)
		go func() {
			time.Sleep(delay)
			text, err := p.command(ctx, "pipeline", "status").CombinedOutput()
			printed <- fmt.Sprintf("%s(error: %v)", text, err)
		}()
		time.Sleep(-delay)
		p.start()

		if text := <-printed; !strings.Contains(text, "shop") || !strings.HasSuffix(text, "(error: <nil>)") {
			t.Fatalf("with a delay of %v, the status is: %s", delay, text)
		}
		p.awaitStreaming()
		p.kill()
	}
}

func TestSyncSaysThatItWaitsForACommandAndCanBeStoppedMeanwhile(t *testing.T) {
	tier.In(t, tier.Full)
	p := newPolledPipeline(t)
	startLock, err := disk.OS{}.Lock(filepath.Join(p.folder, "state", "LOCK.start"))
	must(t, err)
	brokerLock, err := disk.OS{}.Lock(filepath.Join(p.folder, "state", "LOCK"))
	must(t, err)
	awaitNotes := func(count int) {
		testenv.Eventually(t, patience, "sync says that it waits", func() bool {
			return strings.Count(p.output.String(), "Waiting up to 120 seconds for another process") == count
		})
	}

	p.start()
	awaitNotes(1)
	must(t, p.running.Process.Signal(syscall.SIGTERM))
	must(t, p.running.Wait())

	p.start()
	awaitNotes(2)
	must(t, errors.Join(brokerLock.Close(), startLock.Close()))
	p.awaitStreaming()
}

func sizeOfFolder(t *testing.T, folder string) (bytes int64) {
	must(t, filepath.WalkDir(folder, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			bytes += info.Size()
		}
		return err
	}))
	return bytes
}
