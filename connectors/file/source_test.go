package file_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// TestLinesAreWholeAfterAKill reads lines with different ends, and characters of several bytes at the edges of buffers.
// The plugin is killed in the middle of a line.
func TestLinesAreWholeAfterAKill(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	long := strings.Repeat("é", 5000)
	appendTo(t, path, long+"\r\n"+"b\n"+"\n"+"日本")
	r := openPlugin(t, path, nil, "batch.size", "1")
	checkLines(t, r.readLines(t, 3), long, "b", "")
	positions := r.positions
	r.checkSilence(t, 200*time.Millisecond)

	plugin, err := os.FindProcess(r.process.PID())
	if err != nil {
		t.Fatal(err)
	}
	if err := plugin.Kill(); err != nil {
		t.Fatal(err)
	}
	<-r.process.Done()

	r = openPlugin(t, path, r.committed)
	r.checkSilence(t, 200*time.Millisecond)
	appendTo(t, path, "語\n")
	checkLines(t, r.readLines(t, 1), "日本語")
	positions = append(positions, r.positions...)
	if want := []int64{10002, 10004, 10005, 10015}; !slices.Equal(positions, want) {
		t.Fatalf("the positions are %v, want %v", positions, want)
	}
	r.checkSilence(t, 200*time.Millisecond)
}

func TestLongLineAndInvalidUTF8(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	long := strings.Repeat("0123456789abcde\u00e9", 5<<20/17)
	appendTo(t, path, long+"\n"+"aäb\n"+"end\n")

	r := openPlugin(t, path, nil)

	checkLines(t, r.readLines(t, 3), long, "aäb", "end")
	if want := int64(len(long) + 1 + 5 + 4); r.position(t) != want {
		t.Fatalf("the position is %d, want %d", r.position(t), want)
	}
}

func TestLineAboveItsLimitFailsTheTask(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	appendTo(t, path, "short\n"+strings.Repeat("x", 200_000)+"\n")
	r := openPlugin(t, path, nil, "line.max.bytes", "100000", "batch.size", "1")
	checkLines(t, r.readLines(t, 1), "short")

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	_, err := r.stream.Recv(ctx)

	if connectapi.KindOf(err) != connectapi.Data || !strings.Contains(err.Error(), "byte 6 is longer than line.max.bytes=100000") {
		t.Fatalf("got %v", err)
	}
}

func TestSourceFollowsTruncationAndRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	r := openPlugin(t, path, nil)
	r.checkSilence(t, 100*time.Millisecond)
	testenv.Eventually(t, time.Minute, "the task waits for the file", func() bool {
		return r.stream.Report().WaitingFor == "the file to be created"
	})
	appendTo(t, path, "one\ntwo\n")
	checkLines(t, r.readLines(t, 2), "one", "two")

	if err := os.Truncate(path, 0); err != nil {
		t.Fatal(err)
	}
	appendTo(t, path, "n\n")
	checkLines(t, r.readLines(t, 1), "n")
	if r.position(t) != 2 {
		t.Fatalf("after the truncation the position is %d", r.position(t))
	}

	appendTo(t, path, "last without end")
	r.checkSilence(t, 100*time.Millisecond)
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	appendTo(t, path, "new\n")
	checkLines(t, r.readLines(t, 2), "last without end", "new")
	if r.position(t) != 4 {
		t.Fatalf("in the new file the position is %d", r.position(t))
	}
}

func TestFileThatIsShorterThanThePositionIsReadFromItsStart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	appendTo(t, path, "a\n")

	r := openPlugin(t, path, []connectapi.Position{{
		Partition: connectapi.NewPartition("filename", path),
		Offset:    connectapi.NewOffset("position", 1000),
	}})

	checkLines(t, r.readLines(t, 1), "a")
}

func TestOffsetsThatAUserSetsAreChecked(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	process := plugintest.Start(t, host.Options{Path: plugintest.Build(t, "connectors/cmd/penstock-connector-file")})
	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, []byte("line\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	config := map[string]string{"file": path, "topic": "t"}

	for _, c := range []struct {
		name      string
		partition connectapi.Partition
		offset    connectapi.Offset
		isValid   bool
	}{
		{"the end", connectapi.NewPartition("filename", path), connectapi.NewOffset("position", 5), true},
		{"beyond the end", connectapi.NewPartition("filename", path), connectapi.NewOffset("position", 6), false},
		{"another file", connectapi.NewPartition("filename", "/f"), connectapi.NewOffset("position", 6), true},
		{"a reset", connectapi.NewPartition("filename", "/f"), "", true},
		{"a negative position", connectapi.NewPartition("filename", "/f"), connectapi.NewOffset("position", -1), false},
		{"another partition", connectapi.NewPartition("file", "/f"), "", false},
	} {
		_, err := process.AlterOffsets(ctx, "file-source", config, []connectapi.Position{{Partition: c.partition, Offset: c.offset}}, false)
		if (err == nil) != c.isValid {
			t.Errorf("%s: got %v, want it valid: %v", c.name, err, c.isValid)
		}
	}
}

func TestMissingFileKeyIsReportedOnce(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	process := plugintest.Start(t, host.Options{Path: plugintest.Build(t, "connectors/cmd/penstock-connector-file")})
	descriptions, err := process.Describe(ctx)
	if err != nil {
		t.Fatal(err)
	}

	want := []string{`Missing required configuration "file" which has no default value.`}
	for _, connector := range descriptions.Connectors {
		for _, value := range connector.Config.Validate(map[string]string{"topic": "t"}) {
			if value.Name == "file" && !slices.Equal(value.Errors, want) {
				t.Errorf("%s: got %q, want %q", connector.Name, value.Errors, want)
			}
		}
	}
}
