package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/test/tier"
)

// raceMode says which suite runs a test with the race detector.
type raceMode int

const (
	raceInOwnSuite raceMode = iota
	raceInChaos
	raceNever
)

var raceDirectives = map[string]raceMode{"//tier:slowrace": raceInChaos, "//tier:norace": raceNever}

// A test is a function that go test runs: a test, an example or a fuzz test.
type test struct {
	name   string
	tiers  []tier.Tier
	race   raceMode
	isLong bool // make oracle runs it in the place of make test or make test-full
}

// A testPackage is a folder with tests.
type testPackage struct {
	folder          string
	race            raceMode // for the tests that don't have a stricter one
	isMarkedForRace bool     // make race runs its tests with the race detector
	isFull          bool     // its tests of the tier Quick are in the tier Full instead
	isSplit         bool     // its tests are shared out among several processes
	tests           []test
}

// scan returns the tests of all packages of the project.
func scan(project fs.FS) ([]*testPackage, error) {
	var packages []*testPackage
	byFolder := map[string]*testPackage{}
	err := fs.WalkDir(project, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && file != "." && isIgnored(entry.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(file, "_test.go"):
			return nil
		}

		folder := path.Dir(file)
		if byFolder[folder] == nil {
			byFolder[folder] = &testPackage{folder: folder}
			packages = append(packages, byFolder[folder])
		}
		return byFolder[folder].addFile(project, file)
	})
	return packages, err
}

func isIgnored(folder string) bool {
	isHiddenFromGo := strings.HasPrefix(folder, ".") || strings.HasPrefix(folder, "_") || folder == "testdata"
	return isHiddenFromGo || slices.Contains([]string{"bin", "node_modules", "penstock-data"}, folder)
}

func (p *testPackage) addFile(project fs.FS, name string) error {
	source, err := fs.ReadFile(project, name)
	if err != nil {
		return err
	}
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}

	isDocOfTest, declarations, first := map[*ast.CommentGroup]bool{}, 0, len(p.tests)
	for _, declaration := range file.Decls {
		function, ok := declaration.(*ast.FuncDecl)
		if !ok || !isTest(function) {
			continue
		}
		tiers, err := declaredTiers(function)
		if err != nil {
			return fmt.Errorf("%s: %s: %w", name, function.Name.Name, err)
		}
		if tiers == nil {
			tiers = []tier.Tier{tier.Quick}
		} else {
			declarations++
		}
		p.tests = append(p.tests, test{function.Name.Name, tiers, declaredRaceMode(function.Doc), declaresLong(function.Doc)})
		isDocOfTest[function.Doc] = true
	}

	if countDeclarations(file) > declarations {
		return fmt.Errorf("%s: tier.In must be called by the test function itself, or no suite would run the test", name)
	}

	for _, comments := range file.Comments {
		if !isDocOfTest[comments] {
			p.race = max(p.race, declaredRaceMode(comments))
			p.isFull = p.isFull || slices.ContainsFunc(comments.List, isDirective("//tier:full"))
			p.isSplit = p.isSplit || slices.ContainsFunc(comments.List, isDirective("//tier:split"))
			p.isMarkedForRace = p.isMarkedForRace || slices.ContainsFunc(comments.List, isDirective("//tier:race"))
			for i := first; i < len(p.tests) && declaresLong(comments); i++ {
				p.tests[i].isLong = true
			}
		}
	}
	return nil
}

func declaresLong(comments *ast.CommentGroup) bool {
	return comments != nil && slices.ContainsFunc(comments.List, isDirective("//tier:long"))
}

func isDirective(name string) func(*ast.Comment) bool {
	return func(comment *ast.Comment) bool { return strings.HasPrefix(comment.Text, name) }
}

// applyDirectives returns a test with what the package declares for all its tests.
func (p *testPackage) applyDirectives(t test) test {
	if t.race = max(t.race, p.race); !p.isMarkedForRace || t.isLong {
		t.race = max(t.race, raceInChaos)
	}
	if i := slices.Index(t.tiers, tier.Quick); i >= 0 && p.isFull {
		t.tiers = slices.Replace(slices.Clone(t.tiers), i, i+1, tier.Full)
	}
	return t
}

func isTest(function *ast.FuncDecl) bool {
	name := function.Name.Name
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return function.Recv == nil && name != "TestMain" && slices.ContainsFunc([]string{"Test", "Example", "Fuzz"}, hasPrefix)
}

// declaredTiers returns the arguments of the function's call of [tier.In], or nil if it has none.
func declaredTiers(function *ast.FuncDecl) ([]tier.Tier, error) {
	for _, statement := range function.Body.List {
		expression, ok := statement.(*ast.ExprStmt)
		if !ok {
			continue
		}
		call, ok := expression.X.(*ast.CallExpr)
		if !ok || nameInPackageTier(call.Fun) != "In" {
			continue
		}

		var tiers []tier.Tier
		for _, argument := range call.Args[1:] {
			t := tier.Tier(strings.ToLower(nameInPackageTier(argument)))
			if !slices.Contains(tier.All, t) {
				return nil, errors.New("the arguments of tier.In must be constants of its package, such as tier.Full")
			}
			tiers = append(tiers, t)
		}
		return tiers, nil
	}
	return nil, nil
}

// countDeclarations returns the number of calls of [tier.In] anywhere in a file.
func countDeclarations(file *ast.File) (count int) {
	for node := range ast.Preorder(file) {
		if call, ok := node.(*ast.CallExpr); ok && nameInPackageTier(call.Fun) == "In" {
			count++
		}
	}
	return count
}

// nameInPackageTier returns Name for the expression tier.Name, and "" for any other.
func nameInPackageTier(expression ast.Expr) string {
	if selector, ok := expression.(*ast.SelectorExpr); ok {
		if pkg, ok := selector.X.(*ast.Ident); ok && pkg.Name == "tier" {
			return selector.Sel.Name
		}
	}
	return ""
}

func declaredRaceMode(comments *ast.CommentGroup) raceMode {
	mode := raceInOwnSuite
	if comments != nil {
		for _, comment := range comments.List {
			directive, _, _ := strings.Cut(comment.Text, " ")
			mode = max(mode, raceDirectives[directive])
		}
	}
	return mode
}
