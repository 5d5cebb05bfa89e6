package iceberg

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	iceio "github.com/apache/iceberg-go/io"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// wantRetry checks that the commit fails with an error that the worker retries.
func (s *sinkTask) wantRetry() {
	s.Helper()
	if _, err := s.Commit(s.Context(), true); err == nil || connectapi.KindOf(err) != connectapi.Transient {
		s.Fatalf("got %v, want an error that is retried", err)
	}
}

// fullDisk is a local file system that has room for a number of files, and for half of the next one.
type fullDisk struct {
	iceio.LocalFS
	room int // negative: no limit
}

// useFullDisk puts a fullDisk in the place of the local file system until the test ends.
func useFullDisk(t *testing.T) *fullDisk {
	register := func(fs iceio.IO) {
		for _, scheme := range []string{"", "file"} {
			iceio.Unregister(scheme)
			iceio.Register(scheme, func(context.Context, *url.URL, map[string]string) (iceio.IO, error) { return fs, nil })
		}
	}

	usual, disk := must1(iceio.LoadFS(t.Context(), nil, "/")), &fullDisk{room: -1}
	register(disk)
	t.Cleanup(func() { register(usual) })
	return disk
}

func (d *fullDisk) Create(ctx context.Context, name string) (iceio.FileWriter, error) {
	file, err := d.LocalFS.Create(ctx, name)
	if err != nil || d.room != 0 {
		d.room--
		return file, err
	}
	return halfFile{file}, nil
}

type halfFile struct{ iceio.FileWriter }

func (f halfFile) Write(b []byte) (int, error) {
	n, _ := f.FileWriter.Write(b[:len(b)/2])
	return n, &os.PathError{Op: "write", Err: syscall.ENOSPC}
}

// The commit ends at each of its files in turn. Then the task goes on, or it dies and another one takes over.
func TestCommitThatEndsAtAnyFileCountsOnce(t *testing.T) {
	disk := useFullDisk(t)
	for _, kind := range []string{"folder", "sql"} {
		for _, isCrash := range []bool{false, true} {
			l := newLake(t, config{"iceberg.catalog.type": kind})
			task := l.start()
			task.commit(fruit.insert(1, "kiwi").at(0, 0, 1))
			before := l.table(tableName).MetadataLocation()
			changes := []record{fruit.update(1, "plum").at(0, 1, 2), fruit.insert(2, "fig").at(0, 2, 3)}

			room := 0
			for ; ; room++ {
				task.write(changes...)
				disk.room = room
				_, err := task.Commit(t.Context(), true)
				if disk.room = -1; err == nil {
					break
				}

				wantError(t, err, "no space left")
				if connectapi.KindOf(err) != connectapi.Transient || l.table(tableName).MetadataLocation() != before {
					t.Fatalf("in the %s catalog, the error %v is not retried, or the table has changed", kind, err)
				}
				if isCrash {
					task.crash()
					task = l.start()
				}
			}

			l.wantRows("1|plum", "2|fig")
			if snapshots := len(l.table(tableName).Metadata().Snapshots()); room < 6 || snapshots != 2 {
				t.Fatalf("the commit has failed at %d files and left %d snapshots, want at least 6, and 2", room, snapshots)
			}
		}
	}
}

func TestUploadThatS3RefusesForAWhileIsRepeated(t *testing.T) {
	l, server := newFakeS3Lake(t)
	task := l.start()
	task.commit(numbers(0, 1)...)
	task.write(numbers(1, 2)...)

	for code, status := range map[string]int{"SlowDown": http.StatusServiceUnavailable, "ExpiredToken": http.StatusBadRequest} {
		for _, file := range []string{".parquet", ".avro", ".json"} {
			end := server.onRequests(http.MethodPut, func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				if !strings.HasSuffix(r.URL.Path, file) {
					next.ServeHTTP(w, r)
					return
				}
				_, _ = io.CopyN(io.Discard, r.Body, r.ContentLength/2)
				w.WriteHeader(status)
				fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
			})
			task.wantRetry()
			end()
		}
	}
	l.wantRows("0")

	task.commit()
	l.wantRows("0", "1")
}

func TestTheClaimOfAKilledCommitDoesNotHoldUpTheNext(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(fruit.insert(1, "kiwi"))

	folder := filepath.Dir(tables.LocalFolder(l.table(tableName).MetadataLocation()))
	hint, err := os.ReadFile(filepath.Join(folder, "version-hint.text"))
	must(t, err)
	version, err := strconv.Atoi(strings.TrimSpace(string(hint)))
	must(t, err)
	claim, then := filepath.Join(folder, fmt.Sprintf("v%d.metadata.json.claim", version+1)), time.Now().Add(-3*time.Second)
	must(t, os.WriteFile(claim, nil, 0o600))
	must(t, os.Chtimes(claim, then, then))

	task.commit(fruit.insert(2, "plum").at(0, 1, 0))

	l.wantRows("1|kiwi", "2|plum")
}
