package compat

//tier:norace The tests only drive binaries, which are built without the race detector.

import (
	"flag"
	"log"
	"os"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var (
	recordFlag = flag.String("record", "", "write the baseline of the release with this `name` into testdata")
	updateFlag = flag.Bool("update", false, "write the present names into testdata/names")
	sourceFlag = flag.String("source", "", "build the binaries from the source tree in this `folder`, and not from this one")
)

// projectRoot is the tree that has these tests. [testenv.Root] is the tree that they examine, which differs with -source.
var projectRoot = testenv.Root()

var testdata = filepath.Join(projectRoot, "internal", "test", "compat", "testdata")

func TestMain(m *testing.M) {
	flag.Parse()
	if *sourceFlag != "" {
		if err := os.Chdir(*sourceFlag); err != nil {
			log.Fatal(err)
		}
	}
	testenv.Main(m)
}

func isRecording() bool { return *recordFlag != "" }

// release is the folder with the baseline of a release.
type release string

func (r release) path(file string) string { return filepath.Join(string(r), file) }

// forEachRelease runs a subtest for each release whose baseline has a file. With -record it runs one, for that release.
func forEachRelease(t *testing.T, file string, test func(*testing.T, release)) {
	t.Helper()
	if isRecording() {
		dir := filepath.Join(testdata, *recordFlag)
		check(t, os.MkdirAll(dir, 0o755))
		t.Run(*recordFlag, func(t *testing.T) { test(t, release(dir)) })
		return
	}

	paths, err := filepath.Glob(filepath.Join(testdata, "*", file))
	check(t, err)
	if len(paths) == 0 {
		t.Fatalf("no release has the baseline %s: see internal/test/compat/doc.go", file)
	}
	for _, path := range paths {
		dir := filepath.Dir(path)
		t.Run(filepath.Base(dir), func(t *testing.T) { test(t, release(dir)) })
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	check(t, err)
	return content
}
