package upgrade

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const projectRoot = "../.."

// find returns the value of a declared constant or variable, and "" for a function. The test fails if nothing has that name.
func find(t *testing.T, code Code) (value string) {
	t.Helper()
	path, name, _ := strings.Cut(string(code), " ")
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(projectRoot, path), nil, parser.SkipObjectResolution)
	if err != nil {
		t.Error(err)
		return ""
	}

	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if nameOf(node) == name {
				return ""
			}
		case *ast.ValueSpec:
			if node.Names[0].Name == name && len(node.Values) > 0 {
				return types.ExprString(node.Values[0])
			}
		}
	}
	t.Errorf("%s does not declare %s", path, name)
	return ""
}

func nameOf(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}

func TestAllNamedCodeExists(t *testing.T) {
	var all []Code
	for _, f := range Formats {
		all = append(all, f.Readers...)
	}
	for _, f := range UnchangedFormats {
		all = append(all, f.Reader)
	}
	for _, m := range Migrations {
		all = append(all, m.Code...)
	}

	for _, code := range all {
		find(t, code)
	}
}

func TestVersionsAreInOrderAndEndWithTheOneThatIsWritten(t *testing.T) {
	releases := append(slices.Clone(Releases), Unreleased)
	for _, f := range Formats {
		number, release := -1, 0
		for _, v := range f.Versions {
			if v.Number <= number || slices.Index(releases, v.Since) < release {
				t.Errorf("%s: version %d is out of order, or its release %q is unknown", f.Name, v.Number, v.Since)
			}
			number, release = v.Number, slices.Index(releases, v.Since)
		}

		if f.Latest == "" {
			continue
		}
		if written := find(t, f.Latest); written != strconv.Itoa(number) {
			t.Errorf("%s: version %s is written, but the list ends with %d", f.Name, written, number)
		}
	}
}

func TestEachPageAboutStoredDataHasAFormat(t *testing.T) {
	isListed := map[string]bool{"README.md": true, "java-host.md": true, "plugin-protocol.md": true} // these describe nothing stored
	for _, f := range Formats {
		isListed[f.Page] = true
	}
	for _, f := range UnchangedFormats {
		if f.Page != "" {
			isListed[f.Page] = true
		}
	}
	pages, err := os.ReadDir(filepath.Join(projectRoot, "docs", "internals", "formats"))
	if err != nil {
		t.Fatal(err)
	}

	for _, page := range pages {
		if !isListed[page.Name()] {
			t.Errorf("no format has the page %s", page.Name())
		}
		delete(isListed, page.Name())
	}
	for page := range isListed {
		t.Errorf("there is no page %q", page)
	}
}
