package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

func TestAcceptance(t *testing.T) {
	file := filepath.Join(t.TempDir(), "lines.txt")

	acceptance.Run(t, acceptance.Sink{
		Binary:    plugintest.BuildIn(t, ".", "."),
		Connector: "my-connector",
		Config:    map[string]string{"file": file},
		Wrong:     map[string]string{"file": "relative.txt"},
		WrongKey:  "file",
		Check: func(t *testing.T, n int) {
			written, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for i := range n {
				if !strings.Contains(string(written), acceptance.RecordText(i)+"\n") {
					t.Fatalf("record %d is missing", i)
				}
			}
		},
	})
}
