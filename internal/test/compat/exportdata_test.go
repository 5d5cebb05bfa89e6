package compat

import (
	"archive/zip"
	"bytes"
	"go/token"
	"go/types"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/gcexportdata"
)

// exportData returns apidiff's description of the packages that others can import. That is a zip archive with the entry
// "module", and an entry PATH.x for each package. The entries are not compressed: they repeat much of each other, so the
// archive compresses better as a whole.
func (m goModule) exportData(t *testing.T, apidiff, root string, moved moves) []byte {
	dir := filepath.Join(root, m.dir)
	file := filepath.Join(t.TempDir(), "export")
	run(t, dir, apidiff, "-m", "-w", file, filepath.Join(moved.module, m.dir))
	commands := strings.Fields(run(t, dir, "go", "list", "-f", `{{if eq .Name "main"}}{{.ImportPath}}.x{{end}}`, "./..."))

	all, err := zip.OpenReader(file)
	check(t, err)
	defer all.Close()
	slices.SortFunc(all.File, func(a, b *zip.File) int { return strings.Compare(a.Name, b.Name) })

	aliased := moved.readAliased(t, apidiff, root)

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
			err = moved.copyPruned(to, from, path, moved.movedTypes(t, aliased))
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
func (m moves) copyPruned(to io.Writer, from io.Reader, path string, packages map[string]*types.Package) error {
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

	m.undoFolders(packages)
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
