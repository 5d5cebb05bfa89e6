package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestAServerSurvivesItsDiskWithTieredStorage(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := newServer(t, "file")
	sh := newShell(t, s.REST, s.Broker)
	folder, in := t.TempDir(), sh.path("in")
	url := "file://" + folder
	write(t, sh.path("server.properties"), "broker.tier.upload.ms=50\nbroker.tier.url="+url)
	s.Args = append(s.Args, "--config", sh.path("server.properties"))
	s.Start(t)
	write(t, in, "before\n")
	s.Create(t, "in", fileSource(in, "lines"))
	sh.await("topic consume lines", "before")

	acknowledged := time.Now()
	testenv.Eventually(t, time.Minute, "everything is uploaded", func() bool {
		sh.expect(0, "topic create "+strings.ReplaceAll(time.Now().Format("t150405.000000"), ".", "-"))
		status, err := broker.InspectTier(t.Context(), map[string]string{broker.TierURL: url})
		return err == nil && status.Time.After(acknowledged)
	})
	if !strings.Contains(s.Log(), "keep a copy of it") {
		t.Error("the start does not say to keep the key")
	}
	s.Kill()

	keyFile := broker.KeyFile(filepath.Join(s.Dir, "data"))
	key := readFile(t, keyFile)
	objects, _ := os.ReadDir(folder)
	for _, object := range objects {
		if strings.Contains(readFile(t, filepath.Join(folder, object.Name())), strings.TrimSpace(key)) {
			t.Errorf("%s has the key for secrets", object.Name())
		}
	}
	sh.expect(0, "tier status --config server.properties", "complete as of")
	sh.expect(0, "tier verify --url "+url, "objects")

	sh.expect(1, "restore --data-dir restored --from "+url+"/nothing", "is not there")
	sh.expect(8, "restore --data-dir restored --from "+url+" --key-file "+keyFile, "connector resume 'in'", "is lost")
	sh.expect(0, "log verify --data-dir restored")
	s.Args = append(s.Args, "--data-dir", sh.path("restored"))
	s.Start(t)

	if readFile(t, broker.KeyFile(sh.path("restored"))) != key {
		t.Error("the key for secrets is another one")
	}
	sh.await("connector list", "STOPPED")
	sh.await("topic consume lines", "before")
	add(t, in, "after\n")
	sh.expect(0, "connector resume in")
	sh.await("topic consume lines", "after")
}
