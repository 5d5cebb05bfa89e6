package files

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/testenv"
)

func TestFileIsNotSettledWhileItIsOpenForWriting(t *testing.T) {
	folder, err := os.MkdirTemp("/dev/shm", "files") // its file system has leases
	must(t, err)
	defer os.RemoveAll(folder)
	writer, err := os.Create(filepath.Join(folder, "a.csv"))
	must(t, err)
	in := inbox{settings: &settings{Config: Config{MinimumAge: time.Second}, store: storage.Local{}}}
	isSettled := func() bool {
		files := []inboxFile{{Entry: storage.Entry{Path: writer.Name(), Version: "1"}, name: "a.csv"}}
		in.noteSightings(files, time.Now().Add(time.Hour))
		return files[0].isSettled
	}

	if isSettled() {
		t.Error("it is settled while it is open")
	}
	must(t, writer.Close())
	testenv.Eventually(t, time.Minute, "it is settled when it is closed", isSettled) // a child may still have it for a moment
}
