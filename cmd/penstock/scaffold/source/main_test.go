package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/acceptance"
	"github.com/penstockio/penstock/connect-api/plugintest"
)

func TestMain(m *testing.M) { plugintest.Main(m, nil) }

func TestAcceptance(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "lines.txt"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	acceptance.Run(t, acceptance.Source{
		Binary:    plugintest.BuildIn(t, ".", "."),
		Connector: "my-connector",
		Config:    map[string]string{"file": file.Name(), "topic": "lines"},
		Wrong:     map[string]string{"file": "relative.txt", "topic": "lines"},
		WrongKey:  "file",
		Want:      acceptance.RecordText,
		Produce: func(t *testing.T, from, n int) {
			for i := range n {
				if _, err := fmt.Fprintln(file, acceptance.RecordText(from+i)); err != nil {
					t.Fatal(err)
				}
			}
		},
	})
}

func TestLatestOffsetIsBeforeAnUnfinishedLine(t *testing.T) {
	cfg := Config{File: filepath.Join(t.TempDir(), "lines.txt")}
	if err := os.WriteFile(cfg.File, []byte("one\ntw"), 0o600); err != nil {
		t.Fatal(err)
	}

	latest, err := offsetsAt(t.Context(), cfg, time.Time{})

	if err != nil || latest[0].Offset != offsetOf(4) {
		t.Fatalf("the latest offset is %v, %v", latest, err)
	}
	if _, err := alterOffsets(t.Context(), cfg, latest, false); err != nil {
		t.Errorf("the latest offset is refused: %v", err)
	}
}
