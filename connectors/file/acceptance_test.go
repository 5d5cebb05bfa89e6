package file_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
)

func TestSourceAcceptance(t *testing.T) {
	path := filepath.Join(t.TempDir(), "in.txt")
	line := func(i int) string { return fmt.Sprintf("line %d é %s", i, strings.Repeat("x", i%100)) }

	acceptance.Run(t, acceptance.Source{
		Binary:    plugintest.Build(t, "connectors/cmd/penstock-connector-file"),
		Connector: "file-source",
		Config:    map[string]string{"file": path, "topic": "lines", "batch.size": "7"},
		Wrong:     map[string]string{"file": path, "topic": "lines", "batch.size": "0"},
		WrongKey:  "batch.size",
		Produce: func(t *testing.T, from, n int) {
			var text strings.Builder
			for i := range n {
				text.WriteString(line(from+i) + "\n")
			}
			appendTo(t, path, text.String())
		},
		Want: line,
	})
}

func TestSinkAcceptance(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out.txt")

	acceptance.Run(t, acceptance.Sink{
		Binary:    plugintest.Build(t, "connectors/cmd/penstock-connector-file"),
		Connector: "file-sink",
		Config:    map[string]string{"file": path},
		Wrong:     map[string]string{"file": ""},
		WrongKey:  "file",
		Bad: func() (key, value connectapi.Value) {
			return key, connectapi.NewValue(nil, []byte(`"a JSON string without an end`))
		},
		Check: func(t *testing.T, n int) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			isWritten := map[string]bool{}
			for line := range strings.Lines(string(text)) {
				isWritten[strings.TrimSuffix(line, "\n")] = true
			}
			for i := range n {
				if !isWritten[acceptance.RecordText(i)] {
					t.Fatalf("record %d of %d is not in the file", i, n)
				}
			}
		},
	})
}
