package file

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api"
)

// statusContext keeps what a task has last reported that it waits for.
type statusContext struct {
	connectapi.SourceContext
	waitingFor, activity string
}

func (*statusContext) Log() *slog.Logger                                     { return slog.New(slog.DiscardHandler) }
func (*statusContext) Committed() map[connectapi.Partition]connectapi.Offset { return nil }
func (c *statusContext) ReportActivity(text string)                          { c.activity = text }
func (c *statusContext) Report(waitingFor string, _ map[string]float64)      { c.waitingFor = waitingFor }

func TestSourceReportsANewReasonForWaiting(t *testing.T) {
	path, status := filepath.Join(t.TempDir(), "log"), &statusContext{}
	task, err := openSource(SourceConfig{File: path, Batch: 1, MaxLine: 1024}, status)
	if err != nil {
		t.Fatal(err)
	}
	defer task.Close(t.Context())
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // so that Read looks at the file once, and does not wait
	checkWaitsFor := func(want string) {
		t.Helper()
		if err := task.Read(ctx, connectapi.NewBatch(nil)); err != nil || status.waitingFor != want {
			t.Fatalf("the task waits for %q, want %q (error: %v)", status.waitingFor, want, err)
		}
	}
	checkWaitsFor("the file to be created")

	if err := os.WriteFile(path, []byte("half a li"), 0o600); err != nil {
		t.Fatal(err)
	}

	checkWaitsFor("the end of the last line")
}

func TestSourceWarnsOfAFileThatIsShorterThanItsOffset(t *testing.T) {
	path, status := filepath.Join(t.TempDir(), "log"), &statusContext{}
	if err := os.WriteFile(path, []byte("line\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := newLineReader(SourceConfig{File: path}, &filePosition{offset: 9, isOffsetOnly: true}, status)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.close()

	_, err = reader.open()

	if err != nil || !strings.HasPrefix(status.activity, "data-loss: ") {
		t.Errorf("the activity is %q (%v)", status.activity, err)
	}
}
