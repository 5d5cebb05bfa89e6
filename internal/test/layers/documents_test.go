package layers

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	markdownLink = regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)]*))?\)`)
	fencedCode   = regexp.MustCompile("(?ms)^```.*?^```")
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN _-]`)
	quotedPath   = regexp.MustCompile("`([a-z][a-zA-Z0-9_./-]*/[a-zA-Z0-9_./-]+)`")
)

const projectRoot = "../../.."

// TestDocumentsNameWhatExists checks the quoted paths in all documents. A quoted word with a slash counts as a path if
// it begins with a folder of the project.
func TestDocumentsNameWhatExists(t *testing.T) {
	for _, document := range documents(t, projectRoot) {
		for _, path := range quotedPath.FindAllStringSubmatch(readDocument(t, document), -1) {
			folder, _, _ := strings.Cut(path[1], "/")
			if _, err := os.Stat(filepath.Join(projectRoot, folder)); err != nil || folder == "bin" {
				continue
			}
			if _, err := os.Stat(filepath.Join(projectRoot, path[1])); err != nil {
				t.Errorf("%s names %s, which does not exist", document, path[1])
			}
		}
	}
}

func TestLinksLeadToFilesAndHeadings(t *testing.T) {
	anchors := map[string][]string{} // by document
	for _, document := range documents(t, projectRoot) {
		for _, l := range linksOf(t, document) {
			if _, err := os.Stat(filepath.Join(projectRoot, l.path)); err != nil {
				t.Errorf("%s has a link to %s, which does not exist", document, l.path)
				continue
			}
			if l.anchor != "" && anchors[l.path] == nil {
				anchors[l.path] = anchorsOf(t, l.path)
			}
			if l.anchor != "" && !slices.Contains(anchors[l.path], l.anchor) {
				t.Errorf("%s has a link to %s#%s, but there is no such heading", document, l.path, l.anchor)
			}
		}
	}
}

func TestEveryPageIsWithinTwoLinksOfTheREADME(t *testing.T) {
	isReached := map[string]bool{}
	for _, first := range linksOf(t, "README.md") {
		isReached[first.path] = true
		if strings.HasSuffix(first.path, ".md") {
			for _, second := range linksOf(t, first.path) {
				isReached[second.path] = true
			}
		}
	}

	for _, document := range documents(t, projectRoot) {
		if strings.HasPrefix(document, "docs/") && !isReached[document] {
			t.Errorf("neither the README nor a page that it names has a link to %s", document)
		}
	}
}

// link is the target of a link. Its path is relative to the project's folder.
type link struct{ path, anchor string }

// linksOf returns the links of a document that stay within the project.
func linksOf(t *testing.T, document string) (links []link) {
	t.Helper()
	for _, match := range markdownLink.FindAllStringSubmatch(proseOf(t, document), -1) {
		switch path, anchor := match[1], match[2]; {
		case path == "":
			links = append(links, link{document, anchor})
		case !strings.Contains(path, "://"):
			links = append(links, link{filepath.Join(filepath.Dir(document), path), anchor})
		}
	}
	return links
}

// anchorsOf returns the anchors that GitHub makes of the headings of a document.
func anchorsOf(t *testing.T, document string) (anchors []string) {
	t.Helper()
	for _, match := range heading.FindAllStringSubmatch(proseOf(t, document), -1) {
		words := notInAnchor.ReplaceAllString(strings.ToLower(match[1]), "")
		anchors = append(anchors, strings.ReplaceAll(words, " ", "-"))
	}
	return anchors
}

// proseOf returns a document without its fenced blocks of code.
func proseOf(t *testing.T, document string) string {
	t.Helper()
	return fencedCode.ReplaceAllString(readDocument(t, document), "")
}

func readDocument(t *testing.T, document string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(projectRoot, document))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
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
