package layers

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)#]+)\)`)
	quotedPath   = regexp.MustCompile("`([a-z][a-zA-Z0-9_./-]*/[a-zA-Z0-9_./-]+)`")
)

// TestDocumentsNameWhatExists checks the links and the quoted paths in all documents. A quoted word with a slash counts as a path if it begins
// with a folder of the project.
func TestDocumentsNameWhatExists(t *testing.T) {
	const root = "../.."
	for _, document := range documents(t, root) {
		text, err := os.ReadFile(filepath.Join(root, document))
		if err != nil {
			t.Fatal(err)
		}

		for _, link := range markdownLink.FindAllStringSubmatch(string(text), -1) {
			if strings.Contains(link[1], "://") {
				continue
			}
			if _, err := os.Stat(filepath.Join(root, filepath.Dir(document), link[1])); err != nil {
				t.Errorf("%s has a link to %s, which does not exist", document, link[1])
			}
		}
		for _, path := range quotedPath.FindAllStringSubmatch(string(text), -1) {
			folder, _, _ := strings.Cut(path[1], "/")
			if _, err := os.Stat(filepath.Join(root, folder)); err != nil || folder == "bin" {
				continue
			}
			if _, err := os.Stat(filepath.Join(root, path[1])); err != nil {
				t.Errorf("%s names %s, which does not exist", document, path[1])
			}
		}
	}
}

// documents returns the paths of all documents below a folder, relative to it.
func documents(t *testing.T, root string) (paths []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		isHidden := path != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (isHidden || path == "penstock-data" || path == "bin" || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, ".md") {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil || len(paths) == 0 {
		t.Fatalf("finding the documents: %d found, %v", len(paths), err)
	}
	return paths
}
