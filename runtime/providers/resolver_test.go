package providers

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/penstockio/penstock/internal/access"
)

func newKeyring(t *testing.T) *Keyring {
	t.Helper()
	file := filepath.Join(t.TempDir(), "keys", "secrets.key")
	if err := EnsureKeyFile(file); err != nil {
		t.Fatal(err)
	}
	ring, err := ReadKeyring(file)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func newResolverWithUsers(t *testing.T, p *Providers) Resolver {
	return Resolver{Providers: p, Keyring: newKeyring(t), Access: access.NewStore(access.Config{SuperUsers: []string{"admin"}})}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "canary") {
		t.Errorf("got %v, want an error with %q and without a secret", err, text)
	}
}

func TestSealedSecretsResolveToWhatWasGiven(t *testing.T) {
	cfg, _, keys := configWithSecrets(t)
	r := newResolverWithUsers(t, nil)

	sealed := r.Keyring.Seal("c", cfg, keys)
	resolved, err := r.Resolve("c", sealed, keys)

	if err != nil || !maps.Equal(resolved.Values, cfg) {
		t.Errorf("%v, %s", err, cmp.Diff(cfg, resolved.Values))
	}
	if strings.Contains(fmt.Sprint(sealed), "canary") || HasLiteralSecrets(sealed, keys) || !HasLiteralSecrets(cfg, keys) {
		t.Errorf("a secret is left: %v", sealed)
	}
	if !maps.Equal(r.Keyring.Seal("c", cfg, keys), sealed) || !maps.Equal(r.Keyring.Seal("c", sealed, keys), sealed) {
		t.Error("sealing again gives another result")
	}
	if got := resolved.Hide("refused: canary"); got != "refused: [hidden]" {
		t.Error(got)
	}
}

func TestASealedSecretOpensOnlyWhereItBelongs(t *testing.T) {
	r := newResolverWithUsers(t, nil)
	sealed := r.Keyring.Seal("c", map[string]string{"password": "canary"}, nil)

	_, err := r.Resolve("other", sealed, nil)
	wantError(t, err, "another connector or key")
	_, err = r.Resolve("c", map[string]string{"topic": sealed["password"]}, nil)
	wantError(t, err, "another connector or key")
	_, err = newResolverWithUsers(t, nil).Resolve("c", sealed, nil)
	wantError(t, err, "has a different one")
	_, err = Resolver{Access: r.Access}.Resolve("c", sealed, nil)
	wantError(t, err, "has no key: set secrets.key.file")

	ofLoader, _ := r.Keyring.Reseal("c", "c-reload", sealed)
	if resolved, err := r.Resolve("c-reload", ofLoader, nil); err != nil || resolved.Values["password"] != "canary" {
		t.Errorf("the copy for a loader: %v", err)
	}
}

func TestAKeyFileIsPrivateAndKeepsEarlierKeys(t *testing.T) {
	earlier, later := newKeyring(t), newKeyring(t)
	sealed := earlier.Seal("c", map[string]string{"password": "canary"}, nil)
	if err := EnsureKeyFile(earlier.file); err != nil {
		t.Fatal(err)
	}
	first, _ := os.ReadFile(later.file)
	second, _ := os.ReadFile(earlier.file)

	both, err := ReadKeyring(writeFile(t, filepath.Join(t.TempDir(), "both"), string(first)+string(second)))
	if err != nil {
		t.Fatal(err)
	}

	if plain, err := both.Unseal("c", sealed); err != nil || plain["password"] != "canary" {
		t.Error(err)
	}
	if info, _ := os.Stat(earlier.file); info.Mode().Perm() != 0o600 {
		t.Error(info.Mode())
	}
}

func TestTasksAreSealedWhereverAPluginPutsASecret(t *testing.T) {
	r := newResolverWithUsers(t, nil)
	from, _ := r.Resolve("c", r.Keyring.Seal("c", map[string]string{"password": "canary", "host": "h"}, nil), nil)
	derived := map[string]string{"password": "canary", "host": "h", "dsn": "u/canary/h", "session.token": "other-canary"}

	tasks, err := r.Restore("c", from, []map[string]string{derived}, nil)

	if err != nil || strings.Contains(fmt.Sprint(tasks), "canary") || tasks[0]["host"] != "h" {
		t.Fatal(tasks, err)
	}
	if resolved, err := r.Resolve("c", tasks[0], nil); err != nil || !maps.Equal(resolved.Values, derived) {
		t.Error(resolved.Values, err)
	}
}

func TestConnectorsReadLessThanTheWorker(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	if err := errors.Join(os.Mkdir(data, 0o700), os.Symlink(data, filepath.Join(dir, "link"))); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(data, "key"), "a=canary")
	writeFile(t, filepath.Join(dir, "good"), "a=1")
	r := newResolverWithUsers(t, newProviders(t, map[string]string{
		"config.providers":                          "file,dir,env",
		"config.providers.file.class":               "FileConfigProvider",
		"config.providers.file.param.allowed.paths": dir,
		"config.providers.dir.class":                "DirectoryConfigProvider",
		"config.providers.env.class":                "EnvVarConfigProvider",
	}))
	r.PrivatePaths = []string{data}

	for reference, want := range map[string]string{
		"${file:" + data + "/key:a}":     "the server's own data",
		"${file:" + dir + "/link/key:a}": "the server's own data",
		"${dir:" + dir + ":good}":        "config.providers.dir.param.allowed.paths",
		"${env:PATH}":                    "config.providers.env.param.allowlist.pattern",
	} {
		cfg := map[string]string{"k": reference}
		_, err := r.Resolve("c", cfg, nil)
		wantError(t, err, want)
		if _, err := r.Providers.Resolve(cfg); err != nil {
			t.Errorf("in the worker's configuration: %v", err)
		}
	}

	from, err := r.Resolve("c", map[string]string{"k": "${file:" + dir + "/good:a}"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = r.Restore("c", from, []map[string]string{{"joined": "${file:" + dir + "/other:a}"}}, nil)
	wantError(t, err, "but the connector's configuration does not")
}

// A change of the expected text changes the format in docs/internals/formats/secrets.md, and makes stored secrets unreadable.
func TestTheFormatOfSealedSecretsStays(t *testing.T) {
	ring, err := ReadKeyring(writeFile(t, filepath.Join(t.TempDir(), "key"), strings.Repeat("A", 43)+"="))
	if err != nil {
		t.Fatal(err)
	}

	const want = "${sealed:47f404d6:NP4XxvzpIwm9KNHmk8UjH_yd_llO-aZZAsw8VMivEFgtKQ}"
	if got := ring.seal("orders", "database.password", "secret"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
