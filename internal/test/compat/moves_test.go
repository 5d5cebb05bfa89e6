package compat

import (
	"bytes"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/gcexportdata"

	"github.com/penstockio/penstock/internal/test/tier"
)

// moves says what has moved within a module since a release. apidiff knows a type by the path of its package, so it takes a
// moved type for another one, although no program can tell. All paths are relative to the module.
type moves struct {
	module  string
	aliases map[string]string // the packages that declare the types, by the public packages that have aliases of them
	folders map[string]string // the former paths of internal folders whose types appear in public ones, by the present paths
}

var projectMoves = moves{
	module: topModule,
	aliases: map[string]string{
		"cmd/penstock/cli":                 "cmd/penstock/internal/pipelineclient",
		"connect-api/replica":              "internal/pipeline/sink/contract",
		"connect-api/tablesource/messages": "internal/pipeline/source/topictables",
	},
	folders: map[string]string{
		"internal/pipeline/":               "internal/",
		"internal/pipeline/spec/":          "internal/",
		"internal/pipeline/source/":        "connect-api/internal/engine/source/",
		"internal/pipeline/sink/":          "connect-api/internal/engine/sink/",
		"internal/pipeline/source/outbox/": "connect-api/internal/outbox/",
		"runtime/internal/pipeline/":       "runtime/internal/",
		"internal/approvals/":              "internal/requests/",
		"internal/brokerinfo/":             "internal/",
		"internal/format/":                 "internal/",
		"internal/limits/":                 "internal/",
	},
}

// formerPath returns the path that a package had in the releases.
func (m moves) formerPath(present string) string {
	for _, folder := range slices.Backward(slices.Sorted(maps.Keys(m.folders))) { // a subfolder comes first
		if rest, isWithin := strings.CutPrefix(present+"/", m.module+"/"+folder); isWithin {
			return path.Join(m.module, m.folders[folder], rest)
		}
	}
	return present
}

// undoFolders gives the packages of moved folders their former paths.
func (m moves) undoFolders(packages map[string]*types.Package) {
	for present, pkg := range packages {
		if former := m.formerPath(present); former != present {
			scope := pkg.Scope()
			*pkg = *types.NewPackage(former, path.Base(former))
			for _, name := range scope.Names() {
				pkg.Scope().Insert(scope.Lookup(name))
			}
		}
	}
}

// readAliased returns the export data of the packages on both sides of the aliases. It skips those that the tree in dir
// lacks, as that of an earlier release does.
func (m moves) readAliased(t *testing.T, apidiff, dir string) map[string][]byte {
	data := map[string][]byte{}
	for public, declaring := range m.aliases {
		if _, err := os.Stat(filepath.Join(dir, declaring)); err != nil {
			continue
		}
		for _, folder := range []string{public, declaring} {
			file, importPath := filepath.Join(t.TempDir(), "export"), m.module+"/"+folder
			run(t, dir, apidiff, "-w", file, importPath)
			text, err := os.ReadFile(file)
			check(t, err)
			data[folder] = bytes.TrimPrefix(text, []byte(importPath+"\n"))
		}
	}
	return data
}

// movedTypes returns packages in which those with aliases declare their types themselves. Export data that is read into
// these packages refers to the moved declarations, so apidiff compares their fields and methods.
func (m moves) movedTypes(t *testing.T, data map[string][]byte) map[string]*types.Package {
	read := func(folder string, packages map[string]*types.Package) *types.Package {
		pkg, err := gcexportdata.Read(bytes.NewReader(data[folder]), token.NewFileSet(), packages, m.module+"/"+folder)
		check(t, err)
		return pkg
	}

	packages := map[string]*types.Package{}
	for public, declaring := range m.aliases {
		if data[public] == nil {
			continue
		}
		aliases, declared := read(public, map[string]*types.Package{}), read(declaring, packages)
		home := types.NewPackage(aliases.Path(), aliases.Name())
		packages[home.Path()] = home

		for _, name := range declared.Scope().Names() {
			isMoved := !token.IsExported(name) // an exported field may have such a type
			if alias := aliases.Scope().Lookup(name); alias != nil {
				isMoved = types.Unalias(alias.Type()).String() == declared.Path()+"."+name
			}
			if moved, isType := declared.Scope().Lookup(name).(*types.TypeName); isType && isMoved {
				*moved = *types.NewTypeName(token.NoPos, home, name, moved.Type())
				home.Scope().Insert(moved)
			}
		}
	}
	return packages
}

func TestAMoveIsCompatibleUnlessAMethodGetsLost(t *testing.T) {
	tier.In(t, tier.Full)
	apidiff := findAPIDiff(t)
	m := moves{"example.com/m", map[string]string{"public": "internal/home"}, map[string]string{"internal/new/": "internal/old/"}}
	exportOf := func(packages map[string]string) []byte {
		dir := t.TempDir()
		check(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module example.com/m\ngo 1.26"), 0o600))
		for folder, code := range packages {
			check(t, os.MkdirAll(filepath.Join(dir, folder), 0o700))
			check(t, os.WriteFile(filepath.Join(dir, folder, "a.go"), []byte("package "+path.Base(folder)+"\n"+code), 0o600))
		}
		return goModule{dir: "."}.exportData(t, apidiff, dir, m)
	}
	const kept, other = "type n int\ntype T struct{ N n }\nfunc (T) Use(*part.P) {}\n", "func (T) Close() {}"
	released := exportOf(map[string]string{
		"internal/old": "type P int",
		"public":       `import part "example.com/m/internal/old";` + kept + other,
	})

	for methods, want := range map[string]string{kept + other: "", kept: "T.Close: removed"} {
		changes := strings.Join(compareAPIs(t, apidiff, released, exportOf(map[string]string{
			"internal/new":  "type P int",
			"internal/home": `import part "example.com/m/internal/new";` + methods,
			"public":        `import "example.com/m/internal/home"; type T = home.T`,
		})), "\n")

		if !strings.Contains(changes, want) || want == "" && changes != "" {
			t.Errorf("the changes are %q, want %q", changes, want)
		}
	}
}
