package compat

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

const modulePath = "github.com/penstockio/penstock/"

var (
	qualifiedName = regexp.MustCompile(`(?:^|[^\w./])([a-z]+)\.([A-Z]\w*)`)
	goBlock       = regexp.MustCompile("(?s)```go\n(.*?)```")
	methodList    = regexp.MustCompile(`^[A-Z]\w*\(`)
	literal       = regexp.MustCompile(`^\w+\.\w+\{`)
)

// readFiles returns the files with an extension below some paths of the project, by their paths within it. It leaves out tests'
// data, and the docs that are not for users.
func readFiles(t *testing.T, extension string, roots ...string) map[string]string {
	files := map[string]string{}
	for _, root := range roots {
		check(t, fs.WalkDir(os.DirFS(projectRoot), root, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case slices.Contains([]string{"internals", "testdata", "node_modules"}, entry.Name()):
				return fs.SkipDir
			case filepath.Ext(path) == extension:
				files[path] = string(readFile(t, filepath.Join(projectRoot, path)))
			}
			return nil
		}))
	}
	return files
}

func readManual(t *testing.T) map[string]string {
	return readFiles(t, ".md", "README.md", "docs", "examples")
}

// readExamples also returns the templates of new plugins, from which a guide quotes.
func readExamples(t *testing.T) map[string]string {
	return readFiles(t, ".go", "examples", "cmd/penstock/scaffold/source", "cmd/penstock/scaffold/sink")
}

// readSDK returns the exported names of connect-api as package.Name and package.Type.Member, and the import path of each package.
func readSDK(t *testing.T) (names facts, importPaths map[string]string) {
	names, importPaths = facts{}, map[string]string{}
	for path, source := range readFiles(t, ".go", "connect-api") {
		if strings.HasSuffix(path, "_test.go") || strings.Contains(path, "/internal/") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
		check(t, err)

		importPaths[file.Name.Name] = modulePath + filepath.Dir(path)
		for _, name := range declaredIn(file) {
			if !slices.ContainsFunc(strings.Split(name, "."), func(part string) bool { return !token.IsExported(part) }) {
				names.add(file.Name.Name + "." + name)
			}
		}
	}
	return names, importPaths
}

// declaredIn returns the names at the top of a file, and its methods and fields as Type.Member.
func declaredIn(file *ast.File) (names []string) {
	add := func(prefix string, identifiers ...*ast.Ident) {
		for _, identifier := range identifiers {
			names = append(names, prefix+identifier.Name)
		}
	}

	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.ValueSpec:
			add("", node.Names...)
		case *ast.FuncDecl:
			prefix := ""
			if node.Recv != nil {
				receiver, _, _ := strings.Cut(types.ExprString(node.Recv.List[0].Type), "[")
				prefix = strings.TrimPrefix(receiver, "*") + "."
			}
			add(prefix, node.Name)
		case *ast.TypeSpec:
			add("", node.Name)
			for _, member := range membersOf(node.Type) {
				add(node.Name.Name+".", member.Names...)
			}
		}
		return false
	})
	return names
}

func membersOf(declared ast.Expr) []*ast.Field {
	switch declared := declared.(type) {
	case *ast.StructType:
		return declared.Fields.List
	case *ast.InterfaceType:
		return declared.Methods.List
	}
	return nil
}

func TestGoNamesAreKept(t *testing.T) {
	t.Parallel()
	declared, importPaths := readSDK(t)
	promised := maps.Clone(declared)
	maps.DeleteFunc(promised, func(name, _ string) bool { return !strings.HasPrefix(name, "connectapi.") })

	texts := readManual(t)
	maps.Copy(texts, readExamples(t))
	for path, text := range texts {
		// In code, an unknown name belongs to a variable that is called like a package, or else the compiler objects.
		var prose string
		if filepath.Ext(path) == ".md" {
			prose = goBlock.ReplaceAllString(text, "")
		}

		for _, match := range qualifiedName.FindAllStringSubmatch(text, -1) {
			importPath, isOfSDK := importPaths[match[1]]
			if !isOfSDK || filepath.Ext(path) == ".go" && !strings.Contains(text, `"`+importPath+`"`) {
				continue
			}

			name := match[1] + "." + match[2]
			if _, exists := declared[name]; exists {
				promised.add(name)
			} else if strings.Contains(prose, name) {
				t.Errorf("%s names %s, which does not exist", path, name)
			}
		}
	}

	if *updateFlag {
		declared = promised
	}
	expectKept(t, "go.txt", declared)
}

func TestGuidesAndExamplesCompile(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	_, importPaths := readSDK(t)

	compile(t, ".", "./examples/...", "./cmd/penstock/scaffold/source", "./cmd/penstock/scaffold/sink")
	for path, text := range readFiles(t, ".mod", "examples") {
		if strings.Contains(text, "require "+strings.TrimSuffix(modulePath, "/")) {
			compile(t, filepath.Dir(path), "./...")
		}
	}

	// A test of package scaffold checks that this guide only quotes the code above.
	manual := readManual(t)
	delete(manual, "docs/connectors/writing-connectors.md")

	for path, page := range manual {
		var program, fragments []string
		for _, block := range goBlock.FindAllStringSubmatch(page, -1) {
			if code := block[1]; strings.HasPrefix(code, "package ") {
				program = append(program, code)
			} else {
				fragments = append(fragments, completeFragment(code, importPaths))
			}
		}

		compileFiles(t, path, program...)
		for _, fragment := range fragments {
			compileFiles(t, path, fragment)
		}
	}
}

// authorsCode is what a guide's test of a source leaves to its reader.
const authorsCode = `
type database struct {
	config         any
	upsert, delete func(tablesource.Row) error
}

var newDatabase func(*testing.T) database
var open func(context.Context, any) (tablesource.Source, error)
`

// completeFragment returns a file for the methods of an interface, for a literal, or for declarations.
func completeFragment(code string, importPaths map[string]string) string {
	switch {
	case methodList.MatchString(code):
		code = "type _ interface {\n" + code + "}\n"
	case literal.MatchString(code):
		code = "var _ = " + code
	case strings.Contains(code, "newDatabase("):
		code += authorsCode
	}

	imports := map[string]string{}
	for _, match := range qualifiedName.FindAllStringSubmatch(code, -1) {
		if importPath, isOfSDK := importPaths[match[1]]; isOfSDK {
			imports[match[1]] = importPath
		} else if slices.Contains([]string{"context", "errors", "fmt", "strconv", "testing", "time"}, match[1]) {
			imports[match[1]] = match[1]
		}
	}

	var file strings.Builder
	file.WriteString("package guide\n")
	for name, importPath := range imports {
		fmt.Fprintf(&file, "import %s %q\n", name, importPath)
	}
	return file.String() + code
}

// compileFiles compiles code of a page as one package. That is outside the module, so it can only import what a user's plugin can.
func compileFiles(t *testing.T, page string, sources ...string) {
	if len(sources) == 0 {
		return
	}

	dir := t.TempDir()
	var paths []string
	for i, source := range sources {
		name := fmt.Sprint(strings.TrimSuffix(filepath.Base(page), ".md"), "-", i)
		if strings.Contains(source, "func Test") {
			name += "_test"
		}
		paths = append(paths, filepath.Join(dir, name+".go"))
		check(t, os.WriteFile(paths[i], []byte(source), 0o600))
	}
	compile(t, ".", paths...)
}

// compile compiles packages with their tests, in a folder of the project. It links nothing, which would take most of the time.
func compile(t *testing.T, folder string, packages ...string) {
	t.Helper()
	args := append([]string{"list", "-trimpath", "-tags=nomsgpack", "-buildvcs=false", "-test", "-export"}, packages...)
	cmd := exec.CommandContext(t.Context(), "go", args...)
	cmd.Dir, cmd.Env = filepath.Join(projectRoot, folder), append(os.Environ(), "CGO_ENABLED=0")

	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("compiling %s in %s: %v\n%s", packages, folder, err, output)
	}
}
