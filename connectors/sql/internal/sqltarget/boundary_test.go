package sqltarget

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// mayNameDialects has the files and folders that may tell databases apart.
var mayNameDialects = []string{"dialects.go", "postgresql", "mysql", "sqlite", filepath.Join("fullschema", "ddl")}

var (
	// An identifier with the name of a product is a constant such as sqldb.SQLite, a test such as IsMySQL, or code that
	// belongs into that product's package.
	productName   = regexp.MustCompile(`(?i)postgres|mysql|mariadb|sqlite|oceanbase|sqlserver|oracle|^IsProven$`)
	productImport = regexp.MustCompile(`jackc/|go-sql-driver/|modernc\.org/|sqltarget/(postgresql|mysql|sqlite)`)
)

// tellsDialectsApart reports whether a node names a database or its driver, or compares a dialect.
func tellsDialectsApart(node ast.Node) bool {
	isDialect := func(e ast.Expr) bool {
		selector, ok := e.(*ast.SelectorExpr)
		return ok && selector.Sel.Name == "Dialect"
	}

	switch n := node.(type) {
	case *ast.Ident:
		return productName.MatchString(n.Name)
	case *ast.ImportSpec:
		return productImport.MatchString(n.Path.Value)
	case *ast.BinaryExpr:
		return isDialect(n.X) || isDialect(n.Y)
	case *ast.SwitchStmt:
		return isDialect(n.Tag)
	case *ast.TypeAssertExpr:
		return isDialect(n.X)
	case *ast.IndexExpr:
		return isDialect(n.Index)
	}
	return false
}

// findComparisons returns the places where a file tells dialects apart. With a nil text, it reads the file.
func findComparisons(t *testing.T, path string, text any) (places []token.Position) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, text, 0)
	must(t, err)

	ast.Inspect(file, func(node ast.Node) bool {
		if tellsDialectsApart(node) {
			places = append(places, positions.Position(node.Pos()))
		}
		return true
	})
	return places
}

func TestOnlyTheDialectsTellDatabasesApart(t *testing.T) {
	must(t, filepath.WalkDir(".", func(path string, entry fs.DirEntry, err error) error {
		isAllowed := slices.Contains(mayNameDialects, path)
		switch {
		case err != nil:
		case isAllowed && entry.IsDir():
			return fs.SkipDir
		case !isAllowed && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go"):
			for _, place := range findComparisons(t, path, nil) {
				t.Errorf("%s tells databases apart. Add a method to dialect.Dialect instead", place)
			}
		}
		return err
	}))
}

func TestEachWayToTellDatabasesApartIsFound(t *testing.T) {
	for _, code := range []string{
		"var _ = d == sqldb.SQLite",
		"var _ = d.IsMySQL()",
		"var _ = db.Dialect != 0",
		"var _ = queries[db.Dialect]",
		"var _ = s.Dialect.(special)",
		"func f() { switch db.Dialect {} }",
		`import "github.com/jackc/pgx/v5/pgconn"`,
	} {
		if len(findComparisons(t, "example.go", "package example\n"+code)) == 0 {
			t.Errorf("%s is not found", code)
		}
	}
}

// Each dialect embeds the store. A method of the store with the name of one in the interface would be a silent default.
func TestADialectInheritsNoMethodOfItsInterface(t *testing.T) {
	required, inherited := reflect.TypeFor[dialect.Dialect](), reflect.TypeFor[*store.Store]()
	for i := range required.NumMethod() {
		if method, exists := inherited.MethodByName(required.Method(i).Name); exists {
			t.Errorf("a dialect would inherit %s from the store", method.Name)
		}
	}
}
