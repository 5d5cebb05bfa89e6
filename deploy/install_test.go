package deploy

import (
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/installation"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/plugins"
)

const testedVersion = "v0.99.0"

// shell runs scripts as a user who has only Go and git, and no variable of Penstock's.
type shell struct {
	t   *testing.T
	dir string // outside the clone
	env []string
}

func newShell(t *testing.T) *shell {
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "PENSTOCK_") || strings.HasPrefix(variable, "MAKE")
	})
	return &shell{t: t, dir: t.TempDir(), env: append(env, "CLONE="+testenv.Root(), "CGO_ENABLED=0")}
}

func (s *shell) command(script string) *exec.Cmd {
	command := exec.Command("bash", "-euo", "pipefail", "-c", script)
	command.Dir, command.Env = s.dir, s.env
	return command
}

func (s *shell) run(script string) string {
	s.t.Helper()
	output, err := s.command(script).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, output)
	}
	return string(output)
}

func (s *shell) expect(script, want string) {
	s.t.Helper()
	if got := s.run(script); !strings.Contains(got, want) {
		s.t.Errorf("%s printed %q, want %q", script, got, want)
	}
}

// startShop starts the database of the demo, and returns its URL.
func startShop(t *testing.T) string {
	testenv.Need(t, "demo-iceberg")
	db, err := testenv.StartMariaDB()
	check(t, err)
	t.Cleanup(db.Stop)
	db.Exec(t, readFile(t, "../examples/demo/shop.sql"))
	return fmt.Sprintf("mysql://penstock:penstock@127.0.0.1:%d/shop", db.Port)
}

// syncScript returns a script that copies a database into Iceberg once, with a penstock that it finds in a folder of PATH.
func syncScript(bin, source, work string) string {
	return fmt.Sprintf(`export PATH=$PWD/%s:$PATH XDG_CACHE_HOME=%[3]s/cache; cd %[3]s; penstock sync %[2]s iceberg://%[3]s/lake --once`,
		bin, source, work)
}

func (s *shell) checkSync(bin, source string) {
	s.t.Helper()
	work := s.t.TempDir()
	s.run(syncScript(bin, source, work))

	rows, err := testenv.DuckDB("SELECT count(*) FROM iceberg_scan('" + work + "/lake/shop/orders')")
	if err != nil || !slices.Equal(rows.Lines(), []string{"1000"}) {
		s.t.Errorf("%s: the table has %v rows (%v), want 1000", bin, rows, err)
	}
}

func TestWhatMakeInstallsSyncsIntoIceberg(t *testing.T) {
	tier.In(t, tier.Oracle)
	s, source := newShell(t), startShop(t)

	// Java's libraries are not downloaded.
	s.run(`MAVEN_REPOSITORY=file://$PWD/none make -C "$CLONE" BIN="$PWD/built" PREFIX="$PWD/prefix" VERSION=` + testedVersion + ` install archive deb
		(cd built && sha256sum --check *.sha256)
		mkdir archive && tar -x --strip-components 1 -C archive -f built/penstock-` + testedVersion + `-linux-*.tar.gz
		dpkg-deb --extract built/penstock.deb debian
		rm -r built`)

	for _, bin := range []string{"prefix/bin", "archive", "debian/usr/bin"} {
		s.expect(bin+"/penstock version", "penstock "+testedVersion+" ")
		s.checkSync(bin, source)
	}
	checkTableOfPlugins(t, filepath.Join(s.dir, "archive", "plugins"))
}

// checkTableOfPlugins compares what errors say about missing plugins with what the plugins say.
func checkTableOfPlugins(t *testing.T, dir string) {
	registry, err := plugins.New([]string{dir}, slog.New(slog.DiscardHandler))
	check(t, err)
	defer registry.Close()
	registry.Scan(t.Context())
	if len(registry.All()) < len(installation.Plugins) {
		t.Errorf("only %d classes were found: %v", len(registry.All()), registry.Problems())
	}

	for _, class := range registry.All() {
		want := installation.Command(strings.TrimPrefix(filepath.Base(class.Path), installation.FilePrefix))
		if got := installation.CommandForClass(class.Name); got != want {
			t.Errorf("the command for %s is %q, want %q", class.Name, got, want)
		}
		if class.Capabilities == nil {
			continue
		}
		for _, endpoint := range class.Capabilities.Endpoints {
			for _, scheme := range endpoint.Schemes {
				if got := installation.CommandForScheme(class.Type(), scheme); got != want {
					t.Errorf("the command for a %s with %s:// is %q, want %q", class.Type(), scheme, got, want)
				}
			}
		}
	}
}

// publishLocally makes Go download Penstock from a new git repository with the files of the clone and one tag. Go gets a
// module cache of its own, which is filled from the user's, and keeps the user's build cache.
func (s *shell) publishLocally() {
	s.run(`mkdir repository
		git -C "$CLONE" ls-files -z --cached --others --exclude-standard |
			tar -c -C "$CLONE" --ignore-failed-read --null --files-from - | tar -x -C repository
		cd repository && git init -q && git add -A
		git -c user.name=test -c user.email=test@example.com commit -q -m test && git tag ` + testedVersion)

	goEnv := strings.Fields(s.run("go env GOMODCACHE GOPROXY"))
	s.env = append(s.env,
		"GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+s.dir+"/repository.insteadOf",
		"GIT_CONFIG_VALUE_0=https://"+installation.Module,
		"GOPRIVATE="+installation.Module,
		"GOPROXY=file://"+goEnv[0]+"/cache/download,"+strings.TrimSuffix(goEnv[1], ",direct"),
		"GOSUMDB=off",
		"GOMODCACHE="+s.dir+"/modules",
		"GOFLAGS=-trimpath -modcacherw",
		"GOBIN="+s.dir+"/bin",
	)
}

func TestWhatGoInstallsSyncsIntoIceberg(t *testing.T) {
	tier.In(t, tier.Oracle)
	s, source := newShell(t), startShop(t)
	s.publishLocally()

	s.run(fmt.Sprintf("go install %[1]s/cmd/penstock@%[2]s %[1]s/connectors/cmd/penstock-connector-mysql@%[2]s",
		installation.Module, testedVersion))
	s.expect("bin/penstock version", "penstock "+testedVersion+" ")
	s.expect("! ("+syncScript("bin", source, t.TempDir())+")", "penstock plugin install iceberg")

	s.run("bin/penstock plugin install iceberg file")
	s.expect("go version -m bin/penstock-connector-file", installation.Module+"\t"+testedVersion)
	s.checkSync("bin", source)

	s.run("bin/penstock plugin new journal && cd journal && go mod tidy && go test -vet=off")
}

func TestArchivesBuildForEveryPlatform(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := newShell(t)

	s.run(`MAVEN_REPOSITORY=file://$PWD/none make -C "$CLONE" BIN="$PWD" VERSION=` + testedVersion + ` archives`)

	for _, system := range []string{"linux", "darwin"} {
		for _, architecture := range []string{"amd64", "arm64"} {
			name := fmt.Sprintf("penstock-%s-%s-%s", testedVersion, system, architecture)
			builds := s.run(fmt.Sprintf("tar -x -f archives/%s.tar.gz && go version -m %[1]s && rm -r %[1]s", name))
			want := 1 + len(installation.Plugins)
			if strings.Count(builds, "GOOS="+system) != want || strings.Count(builds, "GOARCH="+architecture) != want {
				t.Errorf("%s does not have %d programs for its platform:\n%s", name, want, builds)
			}
		}
	}
}
