package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/penstockio/penstock/connectors/files/internal/storage"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func skipWithoutLeases(t *testing.T, writer *os.File) {
	var fileSystem unix.Statfs_t
	must(t, unix.Fstatfs(int(writer.Fd()), &fileSystem))
	_, err := unix.FcntlInt(writer.Fd(), unix.F_SETLEASE, unix.F_RDLCK)

	isKnown := fileSystem.Type == unix.EXT4_SUPER_MAGIC || fileSystem.Type == unix.TMPFS_MAGIC
	if !isKnown || !errors.Is(err, unix.EAGAIN) {
		t.Skip("the temporary folder is not on ext4 or tmpfs with leases")
	}
}

func TestFileIsNotSettledWhileItIsOpenForWriting(t *testing.T) {
	writer, err := os.Create(filepath.Join(t.TempDir(), "a.csv"))
	must(t, err)
	defer writer.Close()
	skipWithoutLeases(t, writer)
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

func TestACopyRefusesAFileThatIsOpenForWriting(t *testing.T) {
	writer, err := os.Create(filepath.Join(t.TempDir(), "a.csv"))
	must(t, err)
	defer writer.Close()
	skipWithoutLeases(t, writer)
	s := &settings{Config: Config{Copy: "alone"}, store: storage.Local{}}

	_, err = s.readProfile(t.Context(), s.tableID("a"), inboxFile{Entry: storage.Entry{Path: writer.Name()}, name: "a.csv"}, true)

	if !strings.Contains(fmt.Sprint(err), "open for writing") {
		t.Errorf("got %v", err)
	}
}
