package e2e

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestExistingGroupKeepsItsConverters starts a server on the data of an earlier version, which wrote JSON with schemas by
// default. testdata/upgrade has that data: a file source with the lines "first" and "second", and a file sink. A new group
// gets other converters.
func TestExistingGroupKeepsItsConverters(t *testing.T) {
	t.Parallel()
	old := testenv.NewPenstock(t, []string{"file"})
	unpack(t, "testdata/upgrade/json-group.tar.zst", old.Dir)
	if err := os.Remove(filepath.Join(old.Dir, "in.txt")); err != nil {
		t.Fatal(err)
	}
	appendTo(t, filepath.Join(old.Dir, "in.txt"), "third\n") // a new file, since the source knows the old one by its inode
	old.Start(t)
	testenv.Eventually(t, 30*time.Second, "the new line arrives", func() bool {
		out, _ := os.ReadFile(filepath.Join(old.Dir, "out.txt"))
		return string(out) == "first\nsecond\nthird\n"
	})
	records := string(testenv.Kcat(t, nil, "-C", "-e", "-q", "-b", old.Broker, "-t", "lines"))
	if strings.Count(records, `{"schema":{"type":"string","optional":false},"payload":`) != 3 {
		t.Errorf("the topic has other records than before: %s", records)
	}

	fresh := testenv.NewPenstock(t, []string{"file"})
	appendTo(t, filepath.Join(fresh.Dir, "in.txt"), "first\n")
	fresh.Start(t)
	fresh.Create(t, "in", map[string]string{"connector.class": "FileStreamSource", "file": "in.txt", "topic": "lines"})
	bin, err := testenv.Build()
	if err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, 30*time.Second, "the line arrives", func() bool {
		out, err := exec.Command(filepath.Join(bin, "penstock"), "topic", "consume", "lines",
			"--bootstrap-servers", fresh.Broker, "--schema-registry", fresh.REST).Output()
		return err == nil && strings.Contains(string(out), `"value":"first"}`)
	})
	records = string(testenv.Kcat(t, nil, "-C", "-e", "-q", "-b", fresh.Broker, "-t", "lines"))
	if strings.TrimSpace(records) != `"first"` {
		t.Errorf("a new group does not write plain JSON: %s", records)
	}
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if _, err := file.WriteString(text); err != nil {
		t.Fatal(err)
	}
}

// unpack unpacks an archive of files into a folder. Runs of zeros become holes.
func unpack(t *testing.T, archive, folder string) {
	t.Helper()
	file, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	decompressed, err := zstd.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer decompressed.Close()

	for entries := tar.NewReader(decompressed); ; {
		entry, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(folder, entry.Name) //nolint:gosec // the archive is ours
		if entry.FileInfo().IsDir() {
			err = os.MkdirAll(path, 0o700)
		} else {
			err = writeSparse(path, entries, entry.Size)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func writeSparse(path string, content io.Reader, size int64) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Truncate(size); err != nil {
		return err
	}

	block := make([]byte, 1<<20)
	for offset := int64(0); ; {
		n, err := io.ReadFull(content, block)
		if n > 0 && bytes.ContainsFunc(block[:n], func(r rune) bool { return r != 0 }) {
			if _, err := file.WriteAt(block[:n], offset); err != nil {
				return err
			}
		}
		offset += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
