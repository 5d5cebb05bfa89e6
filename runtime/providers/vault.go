package providers

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/format/keystore"
)

const (
	vaultTimeout = 5 * time.Second

	// vaultMemory is how long an answer, or a failure to reach Vault, is used again. A connector that starts resolves its
	// configuration several times.
	vaultMemory = time.Second

	// maxVaultPathBytes keeps one reference from making Vault, or a proxy before it, end the connection. That would count
	// as a failure to reach Vault, also for the references of other users.
	maxVaultPathBytes = 1024

	serviceAccountToken = "/var/run/secrets/kubernetes.io/serviceaccount/token"
)

var vaultParameters = []string{
	"address", "namespace", "allowed.paths", keystore.TruststoreKey, "ssl.truststore.password",
	"auth.method", "auth.mount", "token", "token.file", "role.id", "secret.id", "secret.id.file", "role", "jwt.file",
}

// vaultProvider reads secrets from the KV engines of Vault or OpenBao, in version 1 or 2. The path is that of the command
// `vault kv get`, and the key is a field of the secret.
type vaultProvider struct {
	parameters map[string]string
	address    string
	method     string
	allowed    allowedPaths
	client     *http.Client

	mu          sync.Mutex // held during requests, so that tasks which start together share one
	token       string     // "": not logged in
	renewAt     time.Time  // zero: the token does not expire
	secrets     map[string]vaultSecret
	unreachable error
	failedAt    time.Time
}

type vaultSecret struct {
	fields map[string]json.RawMessage
	readAt time.Time
}

func newVaultProvider(parameters map[string]string) (provider, error) {
	v := &vaultProvider{
		parameters: parameters,
		address:    strings.TrimSuffix(parameters["address"], "/"),
		method:     cmp.Or(parameters["auth.method"], "token"),
		secrets:    map[string]vaultSecret{},
	}
	address, err := url.Parse(v.address)
	if err != nil || address.Scheme != "https" && address.Scheme != "http" || address.Host == "" || address.User != nil {
		return nil, errors.New("address must be a URL such as https://vault:8200, without a user")
	}

	has := func(name string) bool { return parameters[name] != "" || parameters[name+".file"] != "" }
	switch {
	case !slices.Contains([]string{"token", "approle", "kubernetes"}, v.method):
		return nil, fmt.Errorf("auth.method must be token, approle or kubernetes, and not %q", v.method)
	case v.method == "token" && !has("token"):
		return nil, errors.New("token or token.file must be set, or another auth.method")
	case v.method == "approle" && !has("role.id"):
		return nil, errors.New("role.id must be set for auth.method=approle")
	case v.method == "kubernetes" && !has("role"):
		return nil, errors.New("role must be set for auth.method=kubernetes")
	}

	for allowed := range strings.SplitSeq(parameters["allowed.paths"], ",") {
		if allowed = strings.Trim(allowed, " /"); allowed != "" {
			v.allowed = append(v.allowed, allowed)
		}
	}

	authorities, err := keystore.Authorities(parameters)
	if err != nil {
		return nil, err
	}
	v.client = &http.Client{
		Timeout: vaultTimeout,
		Transport: &http.Transport{
			Proxy:           http.ProxyFromEnvironment,
			TLSClientConfig: &tls.Config{RootCAs: authorities, MinVersion: tls.VersionTLS12},
			IdleConnTimeout: 30 * time.Second,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // it would get the token
	}
	return v, nil
}

// missingLimit returns "", since Vault's own policy limits what the worker reads.
func (*vaultProvider) missingLimit() string { return "" }

func (v *vaultProvider) get(secretPath, key string) (string, error) {
	switch {
	case secretPath == "" || path.Clean("/"+secretPath) != "/"+secretPath:
		return "", errors.New("it must name a secret and a field of it, such as ${vault:secret/shop/db:password}")
	case len(secretPath) > maxVaultPathBytes:
		return "", fmt.Errorf("the path has %d bytes, and the limit is %d: use a shorter one",
			len(secretPath), maxVaultPathBytes)
	case !v.allowed.contain(secretPath):
		return "", fmt.Errorf("%s is outside the provider's allowed.paths", secretPath)
	}

	fields, err := v.fieldsOf(context.Background(), secretPath)
	if err != nil {
		return "", err
	}
	field, exists := fields[key]
	if !exists {
		return "", fmt.Errorf("the secret %s has no field %s", secretPath, key)
	}

	var text string
	if json.Unmarshal(field, &text) != nil {
		return string(field), nil // a number, or an object
	}
	return text, nil
}

func (v *vaultProvider) fieldsOf(ctx context.Context, secretPath string) (map[string]json.RawMessage, error) {
	v.mu.Lock()
	defer v.mu.Unlock()

	maps.DeleteFunc(v.secrets, func(_ string, s vaultSecret) bool { return time.Since(s.readAt) > vaultMemory })
	if secret, isKnown := v.secrets[secretPath]; isKnown {
		return secret.fields, nil
	}

	hadToken := v.token != ""
	fields, err := v.read(ctx, secretPath)
	if hadToken && errors.Is(err, errVaultDenied) && !v.isTokenValid(ctx) {
		v.token = ""
		fields, err = v.read(ctx, secretPath)
	}
	if err != nil {
		return nil, err
	}
	v.secrets[secretPath] = vaultSecret{fields, time.Now()}
	return fields, nil
}

// read asks Vault which engine has a path, and then for the secret. Other engines than KV are refused: they would show the
// worker's own token, or make new credentials with each call.
func (v *vaultProvider) read(ctx context.Context, secretPath string) (map[string]json.RawMessage, error) {
	if v.token == "" {
		if err := v.logIn(ctx); err != nil {
			return nil, fmt.Errorf("logging in with auth.method=%s: %w", v.method, err)
		}
	}

	var mount struct {
		Data struct {
			Path, Type string
			Options    struct{ Version string }
		}
	}
	if err := v.call(ctx, "sys/internal/ui/mounts/"+secretPath, nil, &mount); err != nil {
		return nil, err
	}
	if mount.Data.Type != "kv" && mount.Data.Type != "generic" {
		return nil, fmt.Errorf("%s is not in a KV engine", secretPath)
	}

	if mount.Data.Options.Version != "2" {
		var secret struct{ Data map[string]json.RawMessage }
		err := v.call(ctx, secretPath, nil, &secret)
		return secret.Data, err
	}
	var secret struct {
		Data struct{ Data map[string]json.RawMessage }
	}
	err := v.call(ctx, mount.Data.Path+"data/"+strings.TrimPrefix(secretPath, mount.Data.Path), nil, &secret)
	return secret.Data.Data, err
}

// vaultLease is Vault's answer to a login or a renewal.
type vaultLease struct {
	Auth struct {
		Token   string `json:"client_token"`
		Seconds int    `json:"lease_duration"`
	}
}

func (v *vaultProvider) logIn(ctx context.Context) (err error) {
	credentials := map[string]string{}
	switch v.method {
	case "token":
		v.token, err = v.credential("token", "")
		v.renewAt = time.Now() // the first renewal tells how long it lasts
		return err
	case "approle":
		credentials["role_id"] = v.parameters["role.id"]
		credentials["secret_id"], err = v.credential("secret.id", "")
	default:
		credentials["role"] = v.parameters["role"]
		credentials["jwt"], err = v.credential("jwt", serviceAccountToken)
	}
	if err != nil {
		return err
	}

	var lease vaultLease
	if err := v.call(ctx, "auth/"+cmp.Or(v.parameters["auth.mount"], v.method)+"/login", credentials, &lease); err != nil {
		return err
	}
	v.token = lease.Auth.Token
	v.planRenewal(lease)
	return nil
}

// credential returns a parameter, or the content of the file that is named for it. Files are read for each login, since
// others replace them.
func (v *vaultProvider) credential(name, defaultFile string) (string, error) {
	file := cmp.Or(v.parameters[name+".file"], defaultFile)
	if file == "" {
		return v.parameters[name], nil
	}
	content, err := allowedPaths(nil).read(file)
	return strings.TrimSpace(content), err
}

func (v *vaultProvider) planRenewal(lease vaultLease) {
	v.renewAt = time.Time{}
	if lease.Auth.Seconds > 0 {
		v.renewAt = time.Now().Add(time.Duration(lease.Auth.Seconds) * time.Second * 2 / 3)
	}
}

func (v *vaultProvider) isTokenValid(ctx context.Context) bool {
	return v.call(ctx, "auth/token/lookup-self", nil, &struct{}{}) == nil
}

// renew extends the life of the token when two thirds of it have passed. If Vault refuses that, the token is used for as
// long as it works, and then the provider logs in again.
func (v *vaultProvider) renew(ctx context.Context) error {
	v.mu.Lock()
	defer v.mu.Unlock()

	if v.token == "" && v.method == "token" { // it expires also while no connector needs it
		if err := v.logIn(ctx); err != nil {
			return err
		}
	}
	if v.token == "" || v.renewAt.IsZero() || time.Now().Before(v.renewAt) {
		return nil
	}

	var lease vaultLease
	err := v.call(ctx, "auth/token/renew-self", map[string]string{}, &lease)
	if err != nil && !errors.Is(err, errVaultDenied) && !errors.Is(err, errVaultRefused) {
		return err
	}
	v.planRenewal(lease)
	return nil
}

var (
	errVaultDenied  = errors.New("permission denied (403): check that the worker's token is valid, and that its policy allows this")
	errVaultRefused = errors.New("the request is invalid (400): check the provider's role and credentials")
)

// call sends a GET request, or a POST if there is a body. Its errors quote nothing of the answer (I1).
func (v *vaultProvider) call(ctx context.Context, apiPath string, body map[string]string, answer any) error {
	if time.Since(v.failedAt) < vaultMemory {
		return v.unreachable
	}

	method, content := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		content, _ = json.Marshal(body) // strings can't fail
	}
	target := v.address + (&url.URL{Path: "/v1/" + apiPath}).EscapedPath()
	request, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(content))
	if err != nil {
		return err
	}
	for header, value := range map[string]string{"X-Vault-Token": v.token, "X-Vault-Namespace": v.parameters["namespace"]} {
		if value != "" {
			request.Header.Set(header, value)
		}
	}

	response, err := v.client.Do(request)
	if err != nil {
		v.unreachable, v.failedAt = fmt.Errorf("Vault at %s can't be reached: %w", v.address, errors.Unwrap(err)), time.Now()
		return v.unreachable
	}
	defer response.Body.Close()

	if err := vaultStatusError(response.StatusCode); err != nil {
		return fmt.Errorf("Vault at %s, asked for %s: %w", v.address, apiPath, err)
	}
	if json.NewDecoder(io.LimitReader(response.Body, maxFileSize)).Decode(answer) != nil {
		return fmt.Errorf("Vault at %s, asked for %s: the response is not the expected JSON of at most %d bytes",
			v.address, apiPath, maxFileSize)
	}
	return nil
}

func vaultStatusError(status int) error {
	switch status {
	case http.StatusOK:
		return nil
	case http.StatusBadRequest:
		return errVaultRefused
	case http.StatusForbidden:
		return errVaultDenied
	case http.StatusNotFound:
		return errors.New("it does not exist (404)")
	case http.StatusServiceUnavailable:
		return errors.New("it is sealed or under maintenance (503)")
	case http.StatusTemporaryRedirect:
		return errors.New("it redirects to another server (307): set address to the active one, or to its load balancer")
	}
	return fmt.Errorf("it responds with the status %d", status)
}
