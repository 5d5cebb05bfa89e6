package providers

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// fakeVault has one secret, in the namespace shop, and a login for Kubernetes.
type fakeVault struct {
	mu       sync.Mutex
	token    string // the only valid one
	logins   int
	renewals int
	status   int // of every answer, unless it is 0
}

func (f *fakeVault) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	body, _ := io.ReadAll(r.Body)

	switch path := strings.TrimPrefix(r.URL.Path, "/v1/"); {
	case f.status != 0:
		http.Error(w, "canary", f.status)
	case r.Header.Get("X-Vault-Namespace") != "shop":
		w.WriteHeader(http.StatusNotFound)
	case path == "auth/kubernetes/login" && string(body) == `{"jwt":"of-the-pod","role":"worker"}`:
		f.logins++
		f.token = fmt.Sprint("canary-", f.logins)
		fmt.Fprintf(w, `{"auth":{"client_token":%q,"lease_duration":1}}`, f.token)
	case r.Header.Get("X-Vault-Token") != f.token:
		w.WriteHeader(http.StatusForbidden)
	case path == "auth/token/renew-self":
		f.renewals++
		fmt.Fprint(w, `{"auth":{"lease_duration":1}}`)
	case strings.HasPrefix(path, "sys/internal/ui/mounts/auth/"):
		fmt.Fprint(w, `{"data":{"path":"auth/token/","type":"token"}}`)
	case strings.HasPrefix(path, "sys/internal/ui/mounts/"):
		fmt.Fprint(w, `{"data":{"path":"team/kv/","type":"kv","options":{"version":"2"}}}`)
	case strings.HasPrefix(path, "team/kv/data/db"):
		fmt.Fprint(w, `{"data":{"data":{"password":"canary","port":3306}}}`)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func (f *fakeVault) with(use func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	use()
}

func vaultProviders(t *testing.T, parameters map[string]string) *Providers {
	cfg := map[string]string{"config.providers": "vault", "config.providers.vault.class": "VaultConfigProvider"}
	for name, value := range parameters {
		cfg["config.providers.vault.param."+name] = value
	}
	return newProviders(t, cfg)
}

func startFakeVault(t *testing.T) (*fakeVault, *httptest.Server, *Providers) {
	fake, dir := &fakeVault{}, t.TempDir()
	server := httptest.NewTLSServer(fake)
	t.Cleanup(server.Close)

	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return fake, server, vaultProviders(t, map[string]string{
		"address":                 server.URL,
		"namespace":               "shop",
		"allowed.paths":           "team/kv,auth",
		"ssl.truststore.location": writeFile(t, filepath.Join(dir, "ca.pem"), string(authority)),
		"auth.method":             "kubernetes",
		"role":                    "worker",
		"jwt.file":                writeFile(t, filepath.Join(dir, "jwt"), "of-the-pod\n"),
	})
}

func valueOf(p *Providers, reference string) (string, error) {
	resolved, err := p.Resolve(map[string]string{"k": reference})
	return resolved.Values["k"], err
}

func runRenewals(t *testing.T, p *Providers) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { p.Run(ctx, slog.New(slog.DiscardHandler)) })
	t.Cleanup(func() { cancel(); running.Wait() })
}

func TestVaultTokenIsRenewedAndReplaced(t *testing.T) {
	fake, _, p := startFakeVault(t)
	runRenewals(t, p)
	if got, err := valueOf(p, "${vault:team/kv/db:password}:${vault:team/kv/db:port}"); got != "canary:3306" {
		t.Fatal(got, err)
	}

	testenv.Eventually(t, 10*time.Second, "the token is renewed", func() (isRenewed bool) {
		fake.with(func() { isRenewed = fake.renewals > 0 })
		return isRenewed
	})
	fake.with(func() { fake.token = "revoked" })

	if got, err := valueOf(p, "${vault:team/kv/db2:password}"); got != "canary" {
		t.Errorf("after the token was revoked: %v", err)
	}
}

func TestFaultsOfVaultAreNamed(t *testing.T) {
	fake, server, p := startFakeVault(t)

	for reference, want := range map[string]string{
		"${vault:team/kv/db:user}":           "has no field user",
		"${vault:team/kv/none:a}":            "does not exist",
		"${vault:team/other/db:a}":           "outside the provider's allowed.paths",
		"${vault:team/kv/../other/db:a}":     "must name a secret",
		"${vault:auth/token/lookup-self:id}": "not in a KV engine",
	} {
		_, err := valueOf(p, reference)
		wantError(t, err, want)
	}
	for status, want := range map[int]string{403: "permission denied", 503: "sealed", 500: "status 500", 200: "not the expected JSON"} {
		fake.with(func() { fake.status = status })
		_, err := valueOf(p, "${vault:team/kv/db3:password}")
		wantError(t, err, want)
	}

	server.Close()
	_, err := valueOf(p, "${vault:team/kv/db3:password}")
	wantError(t, err, "can't be reached")
}

func TestLongPathDoesNotMakeVaultUnreachableForOthers(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.RequestURI) > 8<<10 {
			panic(http.ErrAbortHandler) // as proxies do
		}
		fmt.Fprint(w, `{"data":{"type":"kv"}}`)
	}))
	t.Cleanup(server.Close)
	p := vaultProviders(t, map[string]string{"address": server.URL, "token": "t"})

	_, longErr := valueOf(p, "${vault:kv/"+strings.Repeat("ü", 5000)+":type}")
	_, err := valueOf(p, "${vault:kv/other:type}")

	wantError(t, longErr, "the limit is 1024")
	if err != nil {
		t.Error(err)
	}
}

func TestRealVault(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "vault")
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	server := exec.CommandContext(t.Context(), filepath.Join(testenv.Cache(), "vault", "bin", "vault"),
		"server", "-dev", "-dev-no-store-token", "-dev-root-token-id=root", "-dev-listen-address="+address)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the test's context kills it

	post := func(path, body string) (answer struct{ Data, Auth map[string]any }, isOK bool) {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+address+"/v1/"+path, strings.NewReader(body))
		request.Header.Set("X-Vault-Token", "root")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return answer, false
		}
		defer response.Body.Close()
		_ = json.NewDecoder(response.Body).Decode(&answer) // some answers are empty
		return answer, response.StatusCode < 300
	}
	for _, step := range [][2]string{
		{"secret/data/shop/db", `{"data":{"password":"two"}}`},
		{"secret/data/bank/db", `{"data":{"password":"canary"}}`},
		{"sys/mounts/old/kv", `{"type":"kv"}`},
		{"old/kv/db", `{"password":"one"}`},
		{"sys/policies/acl/shop", `{"policy":"path \"secret/data/shop/*\" {capabilities=[\"read\"]} path \"old/*\" {capabilities=[\"read\"]}"}`},
		{"sys/auth/approle", `{"type":"approle"}`},
		{"auth/approle/role/worker", `{"role_id":"worker","token_policies":"shop","token_ttl":"2s","token_max_ttl":"3s"}`},
	} {
		testenv.Eventually(t, time.Minute, step[0], func() bool { _, isOK := post(step[0], step[1]); return isOK })
	}
	secretID, _ := post("auth/approle/role/worker/secret-id", "{}")
	token, _ := post("auth/token/create", `{"policies":["shop"],"ttl":"3s"}`)

	var all []*Providers
	for _, login := range []map[string]string{
		{"token": fmt.Sprint(token.Auth["client_token"])},
		{"auth.method": "approle", "role.id": "worker", "secret.id": fmt.Sprint(secretID.Data["secret_id"])},
	} {
		maps.Copy(login, map[string]string{"address": "http://" + address})
		all = append(all, vaultProviders(t, login))
		runRenewals(t, all[len(all)-1])
	}

	start := time.Now()
	testenv.Eventually(t, time.Minute, "the secrets were read for longer than the tokens last", func() bool {
		for _, p := range all {
			if got, err := valueOf(p, "${vault:old/kv/db:password} ${vault:secret/shop/db:password}"); got != "one two" {
				t.Fatal(got, err)
			}
		}
		return time.Since(start) > 7*time.Second
	})
	_, err := valueOf(all[1], "${vault:secret/bank/db:password}")
	wantError(t, err, "permission denied")

	post("sys/seal", "{}")
	_, err = valueOf(all[0], "${vault:secret/shop/other:password}")
	wantError(t, err, "sealed")
}
