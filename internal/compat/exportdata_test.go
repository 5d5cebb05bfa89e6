package compat

import (
	"archive/zip"
	"bytes"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/gcexportdata"

	"github.com/penstockio/penstock/internal/testenv"
)

// exportData returns apidiff's description of the packages that others can import. That is a zip archive with the entry
// "module", and an entry PATH.x for each package. The entries are not compressed: they repeat much of each other, so the
// archive compresses better as a whole.
func (m goModule) exportData(t *testing.T, apidiff string) []byte {
	dir := filepath.Join(testenv.Root(), m.dir)
	file := filepath.Join(t.TempDir(), "export")
	run(t, dir, apidiff, "-m", "-w", file, filepath.Join(topModule, m.dir))
	commands := strings.Fields(run(t, dir, "go", "list", "-f", `{{if eq .Name "main"}}{{.ImportPath}}.x{{end}}`, "./..."))

	all, err := zip.OpenReader(file)
	check(t, err)
	defer all.Close()
	slices.SortFunc(all.File, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })

	moved := map[string][]byte{}
	for _, path := range []string{aliasPackage, aliasedPackage} {
		moved[path] = packageData(t, apidiff, path)
	}

	var importable bytes.Buffer
	archive := zip.NewWriter(&importable)
	for _, entry := range all.File {
		isInternal := slices.Contains(strings.Split(strings.TrimSuffix(entry.Name, ".x"), "/"), "internal")
		if isInternal || slices.Contains(commands, entry.Name) {
			continue
		}

		from, err := entry.Open()
		check(t, err)
		to, err := archive.CreateHeader(&zip.FileHeader{Name: entry.Name, Method: zip.Store})
		check(t, err)
		if path, isPackage := strings.CutSuffix(entry.Name, ".x"); isPackage {
			err = copyPruned(to, from, path, movedTypes(t, moved))
		} else {
			_, err = io.Copy(to, from)
		}
		check(t, err)
	}
	check(t, archive.Close())
	return importable.Bytes()
}

// copyPruned copies the export data of a package without positions and unexported fields. Export data declares every type
// that it can reach, and most of those are reached only through such fields.
func copyPruned(to io.Writer, from io.Reader, path string, packages map[string]*types.Package) error {
	pkg, err := gcexportdata.Read(from, token.NewFileSet(), packages, path)
	if err != nil {
		return err
	}

	pruned := map[*types.Named]*types.Struct{}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			named, isNamed := p.Scope().Lookup(name).Type().(*types.Named)
			if !isNamed || named.TypeParams().Len() > 0 {
				continue
			}
			if fields, isStruct := named.Underlying().(*types.Struct); isStruct {
				pruned[named] = pruneStruct(fields, named.Obj().Pkg())
			}
		}
	}
	for named, fields := range pruned {
		named.SetUnderlying(fields)
	}

	return gcexportdata.Write(to, nil, pkg)
}

// pruneStruct keeps what other packages can tell of a struct: its exported and embedded fields, and whether it is comparable.
func pruneStruct(all *types.Struct, pkg *types.Package) *types.Struct {
	var fields []*types.Var
	var tags []string
	for i := range all.NumFields() {
		if field := all.Field(i); field.Exported() || field.Embedded() {
			fields, tags = append(fields, field), append(tags, all.Tag(i))
		}
	}

	if !types.Comparable(all) {
		fields = append(fields, types.NewField(token.NoPos, pkg, "_", types.NewSlice(types.Typ[types.Bool]), false))
	}
	return types.NewStruct(fields, tags)
}

// The types of aliasPackage are aliases of those in aliasedPackage.
const (
	aliasPackage   = topModule + "/connect-api/replica"
	aliasedPackage = topModule + "/connect-api/internal/engine/sink/contract"
)

// packageData returns the export data of one package.
func packageData(t *testing.T, apidiff, path string) []byte {
	file := filepath.Join(t.TempDir(), "export")
	run(t, testenv.Root(), apidiff, "-w", file, path)
	data, err := os.ReadFile(file)
	check(t, err)
	return bytes.TrimPrefix(data, []byte(path+"\n"))
}

// movedTypes returns packages in which aliasPackage declares its types itself. apidiff takes a type that has moved behind an alias for
// another type, although no program can tell. Export data that is read into these packages refers to the moved declarations, so
// apidiff compares their fields and methods.
func movedTypes(t *testing.T, data map[string][]byte) map[string]*types.Package {
	read := func(path string, packages map[string]*types.Package) *types.Scope {
		pkg, err := gcexportdata.Read(bytes.NewReader(data[path]), token.NewFileSet(), packages, path)
		check(t, err)
		return pkg.Scope()
	}

	home := types.NewPackage(aliasPackage, filepath.Base(aliasPackage))
	packages := map[string]*types.Package{aliasPackage: home}
	aliases, declared := read(aliasPackage, map[string]*types.Package{}), read(aliasedPackage, packages)
	for _, name := range aliases.Names() {
		isMoved := types.Unalias(aliases.Lookup(name).Type()).String() == aliasedPackage+"."+name
		if moved, isType := declared.Lookup(name).(*types.TypeName); isType && isMoved {
			*moved = *types.NewTypeName(token.NoPos, home, name, moved.Type())
			home.Scope().Insert(moved)
		}
	}
	return packages
}
