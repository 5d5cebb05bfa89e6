package abilities

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"testing"
)

func TestEachOptionalInterfaceHasAField(t *testing.T) {
	notOfTargets := []string{"ColumnWriter", "NativeWriter", "RangeWriter", "Spool", "Transaction"}
	declaration := regexp.MustCompile(`(?m)^type ([A-Z]\w*) interface`)
	files, err := filepath.Glob("../../../../connect-api/replica/*.go")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no files of package replica: %v", err)
	}

	overview, err := os.ReadFile("../../../../connect-api/replica/doc.go")
	if err != nil {
		t.Fatal(err)
	}

	for _, file := range append(files, "abilities.go") {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllStringSubmatch(string(source), -1) {
			if _, hasField := reflect.TypeFor[Target]().FieldByName(match[1]); !hasField && !slices.Contains(notOfTargets, match[1]) {
				t.Errorf("Target has no field for the interface %s in %s. Add one", match[1], file)
			}
			if file != "abilities.go" && !slices.Contains(notOfTargets, match[1]) && !bytes.Contains(overview, []byte(match[1])) {
				t.Errorf("the comment of package replica does not list the interface %s", match[1])
			}
		}
	}
}
