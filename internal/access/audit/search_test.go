package audit

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSearchGoesBackThroughBlocksAndFiles(t *testing.T) {
	const perFile = 600
	dir := t.TempDir()
	for _, first := range []int{1, 1 + perFile} {
		var lines []byte
		for n := first; n < first+perFile; n++ {
			lines = fmt.Appendf(lines, `{"n":%d,"who":"User:%c","why":%q}`+"\n", n, 'A'+n%2, strings.Repeat(".", 1000))
		}
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf(fileNameFormat, first)), lines, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	lines, err := Search(t.Context(), dir, Query{Text: "user:a", Before: 1100, Limit: 500})

	if err != nil || len(lines) != 500 {
		t.Fatalf("got %d lines, %v", len(lines), err)
	}
	for i, line := range lines {
		var event Event
		if err := json.Unmarshal(line, &event); err != nil || event.Number != uint64(1098-2*i) {
			t.Fatalf("line %d has the number %d: %v", i, event.Number, err)
		}
	}
}
