package providers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/settingname"
)

func writeFile(t *testing.T, file, content string) string {
	t.Helper()
	if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func newProviders(t *testing.T, cfg map[string]string) *Providers {
	t.Helper()
	p, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// newProviderOfEachKind returns the providers file, dir and env.
func newProviderOfEachKind(t *testing.T) *Providers {
	t.Helper()
	return newProviders(t, map[string]string{
		"config.providers":            "file, dir,env",
		"config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
		"config.providers.dir.class":  "DirectoryConfigProvider",
		"config.providers.env.class":  "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
	})
}

func TestReferencesAreResolved(t *testing.T) {
	t.Setenv("PROVIDERS_TEST", "from env")
	dir := t.TempDir()
	file := writeFile(t, filepath.Join(dir, "p.properties"), "# secrets\nuser = bob\npw: s3cret\\u0021\nempty=\n")
	writeFile(t, filepath.Join(dir, "token"), "line one\nline two\n")
	p := newProviderOfEachKind(t)

	for text, want := range map[string]string{
		"${file:" + file + ":user}":                             "bob",
		"a ${file:" + file + ":user}-${file:" + file + ":pw} b": "a bob-s3cret! b",
		"${file:" + file + ":empty}":                            "",
		"${dir:" + dir + ":token}":                              "line one\nline two\n",
		"${env:PROVIDERS_TEST}":                                 "from env",
		"${env::PROVIDERS_TEST}":                                "from env",
	} {
		resolved, err := p.Resolve(map[string]string{"k": text})
		if err != nil || resolved.Values["k"] != want {
			t.Errorf("%s: got %q and %v, want %q", text, resolved.Values["k"], err, want)
		}
		if _, hasReference := resolved.Raw("k"); !hasReference {
			t.Errorf("%s is not known as a reference", text)
		}
	}
}

func TestOtherTextStaysAsItIs(t *testing.T) {
	t.Setenv("PROVIDERS_TEST", "from env")
	p := newProviderOfEachKind(t)

	for _, text := range []string{"${vault:x:y}", "${topic}", "$env:X ${ ${env:PROVIDERS_TEST"} {
		resolved, err := p.Resolve(map[string]string{"k": text})
		if err != nil || resolved.Values["k"] != text {
			t.Errorf("%s: got %q and %v", text, resolved.Values["k"], err)
		}
		if _, hasReference := resolved.Raw("k"); hasReference {
			t.Errorf("%s is taken for a reference", text)
		}
	}
}

func TestNilProvidersResolveNothing(t *testing.T) {
	var none *Providers
	resolved, err := none.Resolve(map[string]string{"k": "${env:X}"})

	if err != nil || resolved.Values["k"] != "${env:X}" {
		t.Errorf("got %q and %v", resolved.Values["k"], err)
	}
	if resolved.Hide("x") != "x" || resolved.HideInError(nil) != nil {
		t.Error("texts and errors change")
	}
}

func TestUnresolvedReferencesAreNamedWithoutValues(t *testing.T) {
	t.Setenv("PROVIDERS_TEST", "hunter2")
	dir := t.TempDir()
	file := writeFile(t, filepath.Join(dir, "p"), "pw=hunter2\n")
	badFile := writeFile(t, filepath.Join(dir, "bad"), "pw=hunter2\nx=\\u12\n")
	largeFile := writeFile(t, filepath.Join(dir, "large"), strings.Repeat("#", maxFileSize+1))
	p := newProviderOfEachKind(t)

	for reference, want := range map[string]string{
		"${file:" + file + ":user}":        "no key user",
		"${file:/no/such:pw}":              "/no/such",
		"${file:" + dir + ":pw}":           "not a regular file",
		"${file:" + badFile + ":pw}":       "line 2",
		"${file:" + largeFile + ":pw}":     "the most that is read",
		"${file:pw}":                       "names no path",
		"${dir:" + dir + ":none}":          "none",
		"${dir:" + dir + ":../p}":          "folder and a file in it",
		"${dir:p}":                         "folder and a file in it",
		"${env:PROVIDERS_TEST_NONE}":       "PROVIDERS_TEST_NONE",
		"${env:/some/path:PROVIDERS_TEST}": "no path",
	} {
		t.Run(reference, func(t *testing.T) {
			resolved, err := p.Resolve(map[string]string{"the.key": reference, "pw": "${env:PROVIDERS_TEST}"})

			var unresolved *UnresolvedError
			if !errors.As(err, &unresolved) || unresolved.Key != "the.key" || unresolved.Reference != reference {
				t.Fatalf("got %v", err)
			}
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%q does not contain %q", err, want)
			}
			if strings.Contains(err.Error(), "hunter2") {
				t.Errorf("a value is in %q", err)
			}
			if resolved.Values["the.key"] != reference || resolved.Values["pw"] != "hunter2" {
				t.Errorf("the values are %v", resolved.Values)
			}
		})
	}
}

func TestProvidersReadOnlyWhatIsAllowed(t *testing.T) {
	t.Setenv("PROVIDERS_TEST", "x")
	allowed, forbidden := t.TempDir(), t.TempDir()
	writeFile(t, filepath.Join(allowed, "real"), "k=v\n")
	writeFile(t, filepath.Join(forbidden, "secret"), "k=v\n")
	beside := writeFile(t, allowed+"-beside", "k=v\n")
	t.Cleanup(func() { _ = os.Remove(beside) })
	for link, target := range map[string]string{
		"inside":  filepath.Join(allowed, "real"),
		"outside": filepath.Join(forbidden, "secret"),
	} {
		if err := os.Symlink(target, filepath.Join(allowed, link)); err != nil {
			t.Fatal(err)
		}
	}
	p := newProviders(t, map[string]string{
		"config.providers":                           "f,d,e",
		"config.providers.f.class":                   "FileConfigProvider",
		"config.providers.f.param.allowed.paths":     "/proc/self, " + allowed,
		"config.providers.d.class":                   "DirectoryConfigProvider",
		"config.providers.d.param.allowed.paths":     allowed,
		"config.providers.e.class":                   "EnvVarConfigProvider",
		"config.providers.e.param.allowlist.pattern": "PROV.*",
	})

	for reference, isAllowed := range map[string]bool{
		"${f:" + allowed + "/real:k}":                                       true,
		"${f:" + allowed + "/inside:k}":                                     true,
		"${f:" + allowed + "/outside:k}":                                    false,
		"${f:" + allowed + "/../" + filepath.Base(forbidden) + "/secret:k}": false,
		"${f:" + beside + ":k}":                                             false,
		"${f:" + forbidden + "/secret:k}":                                   false,
		"${d:" + allowed + ":real}":                                         true,
		"${d:" + allowed + ":outside}":                                      false,
		"${d:" + forbidden + ":secret}":                                     false,
		"${e:PROVIDERS_TEST}":                                               true,
		"${e:PATH}":                                                         false,
	} {
		if _, err := p.Resolve(map[string]string{"k": reference}); (err == nil) != isAllowed {
			t.Errorf("%s: got %v, want it allowed: %v", reference, err, isAllowed)
		}
	}
}

func TestWrongProvidersAreRefused(t *testing.T) {
	for _, c := range []struct {
		name      string
		class     string // empty: none
		parameter string
		value     string
		want      string
	}{
		{name: "no class", want: "config.providers.x.class is \"\""},
		{name: "unknown class", class: "com.example.Vault", want: "DirectoryConfigProvider, EnvVarConfig"},
		{
			name:      "relative path",
			class:     "FileConfigProvider",
			parameter: "allowed.paths",
			value:     "relative",
			want:      "config.providers.x.param.allowed.paths",
		},
		{
			name:      "missing path",
			class:     "FileConfigProvider",
			parameter: "allowed.paths",
			value:     "/no/such",
			want:      "/no/such",
		},
		{
			name:      "wrong pattern",
			class:     "EnvVarConfigProvider",
			parameter: "allowlist.pattern",
			value:     "(",
			want:      "config.providers.x.param.allowlist.pattern",
		},
		{
			name:      "parameter of another class",
			class:     "EnvVarConfigProvider",
			parameter: "allowed.paths",
			value:     "/",
			want:      "no such parameter",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			cfg := map[string]string{"config.providers": "x"}
			if c.class != "" {
				cfg["config.providers.x.class"] = c.class
			}
			if c.parameter != "" {
				cfg["config.providers.x.param."+c.parameter] = c.value
			}

			if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q in it", err, c.want)
			}
		})
	}
}

func TestErrorsShowReferencesInPlaceOfValues(t *testing.T) {
	t.Setenv("PW", "correct horse\n")
	resolved, err := newProviderOfEachKind(t).Resolve(map[string]string{"password": "${env:PW}"})
	if err != nil {
		t.Fatal(err)
	}
	cause := errors.New("cause")

	got := resolved.HideInError(fmt.Errorf("access with %q, that is correct horse: %w", "correct horse\n", cause))

	if want := `access with "${env:PW}", that is ${env:PW}: cause`; got.Error() != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if !errors.Is(got, cause) {
		t.Error("the cause is lost")
	}
}

// TestDerivedConfigurationsGetTheirReferencesBack restores configurations that a plugin may have derived, and resolves
// them again.
func TestDerivedConfigurationsGetTheirReferencesBack(t *testing.T) {
	t.Setenv("PW", "correct horse\n")
	t.Setenv("PORT", "33")
	t.Setenv("TABLES", "a,b,c,d")
	p := newProviderOfEachKind(t)
	resolved, err := p.Resolve(map[string]string{
		"password": "${env:PW}",
		"port":     "${env:PORT}",
		"tables":   "${env:TABLES}",
		"plain":    "33",
	})
	if err != nil {
		t.Fatal(err)
	}
	derived := []map[string]string{
		{"password": "correct horse\n", "url": "x://u:correct horse\n@h:33", "port": "33", "tables": "a,b"},
		{"tables": "a,b,c,d", "plain": "33"},
	}

	restored := resolved.Restore(derived)

	want := []map[string]string{
		{"password": "${env:PW}", "url": "x://u:${env:PW}@h:33", "port": "${env:PORT}", "tables": "a,b"},
		{"tables": "${env:TABLES}", "plain": "33"},
	}
	if d := cmp.Diff(want, restored); d != "" {
		t.Error(d)
	}
	for i := range restored {
		again, err := p.Resolve(restored[i])
		if d := cmp.Diff(derived[i], again.Values); err != nil || d != "" {
			t.Errorf("resolved again: %v %s", err, d)
		}
	}
}

func TestReferencesCannotMultiplyAConfiguration(t *testing.T) {
	p := newProviderOfEachKind(t)

	for _, test := range []struct{ count, size, wantResolved int }{
		{3 * maxReferences, 1, maxReferences},
		{10, maxReferencedSize / 4, 4},
	} {
		cfg, reads := map[string]string{"k": strings.Repeat("${env:A}", test.count)}, 0

		resolved, err := p.resolveWithinLimits(cfg, func(string, Reference) (string, error) {
			reads++
			return strings.Repeat("x", test.size), nil
		})

		if !errors.Is(err, errTooManyReferences) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%v: got %.300v, want one error", test, err)
		}
		if got := strings.Count(resolved.Values["k"], "x") / test.size; got != test.wantResolved || reads != 1 {
			t.Errorf("%v: %d were resolved with %d reads", test, got, reads)
		}
		if got := len(p.References(cfg)); got != test.count {
			t.Errorf("%v: the rights for only %d references would be checked", test, got)
		}
	}
}

func TestTheNamesOfSettingsGetNoSecrets(t *testing.T) {
	const names = "database.port ${env:PROVIDERS_TEST}"
	t.Setenv("PROVIDERS_TEST", "secret")

	resolved, err := newProviderOfEachKind(t).Resolve(map[string]string{settingname.Key: names})

	if got := resolved.Values[settingname.Key]; err != nil || got != names {
		t.Errorf("the names are %q, %v", got, err)
	}
}
