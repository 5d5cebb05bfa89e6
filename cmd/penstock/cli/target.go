package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"github.com/penstockio/penstock/internal/format/textfile"
)

const (
	defaultURL     = "http://127.0.0.1:8083"
	defaultBrokers = "127.0.0.1:9092"

	urlVariable      = "PENSTOCK_URL"
	contextVariable  = "PENSTOCK_CONTEXT"
	passwordVariable = "PENSTOCK_PASSWORD"
	tokenVariable    = "PENSTOCK_TOKEN"
)

// IsVariable reports whether an environment variable is one of this package. Then it is no setting of a server.
func IsVariable(name string) bool {
	isOfLogin := slices.ContainsFunc(loginFlags(&target{}), func(flag contextFlag) bool { return variableOf(flag) == name })
	return isOfLogin || slices.Contains([]string{urlVariable, contextVariable, passwordVariable, tokenVariable}, name)
}

// target holds the addresses of the servers and the login. A context is a target with a name.
type target struct {
	URL          string `json:"url" yaml:"url"`
	User         string `json:"user,omitempty" yaml:"user,omitempty"`
	PasswordFile string `json:"password_file,omitempty" yaml:"password_file,omitempty"`
	TokenFile    string `json:"token_file,omitempty" yaml:"token_file,omitempty"`
	CertFile     string `json:"cert_file,omitempty" yaml:"cert_file,omitempty"`
	KeyFile      string `json:"key_file,omitempty" yaml:"key_file,omitempty"`
	CAFile       string `json:"ca_file,omitempty" yaml:"ca_file,omitempty"`
	Brokers      string `json:"bootstrap_servers,omitempty" yaml:"bootstrap_servers,omitempty"`
	KafkaConfig  string `json:"kafka_config,omitempty" yaml:"kafka_config,omitempty"`

	SecurityProtocol string `json:"security_protocol,omitempty" yaml:"security_protocol,omitempty"`
}

// chooseTarget returns the target of a command, given its flags. Flags win over the environment, and that wins over the
// current context. The three are never mixed, since they may mean different clusters (I4).
func chooseTarget(contextName string, given target) (chosen target, err error) {
	if contextName == "" && given == (target{}) {
		contextName, given.URL = os.Getenv(contextVariable), os.Getenv(urlVariable)
	}

	if contextName != "" || given == (target{}) {
		file, err := readContexts()
		if err != nil {
			return target{}, err
		}
		contextName = cmp.Or(contextName, file.Current)
		if contextName == "" {
			return target{URL: defaultURL, Brokers: defaultBrokers}, nil
		}
		if chosen, err = file.find(contextName); err != nil {
			return target{}, usageErrorf("%w", err) // exitNotFound would seem to be about the command's argument
		}
	}

	chosen.Brokers = cmp.Or(given.Brokers, chosen.Brokers)
	chosen.URL, err = parseWorkerURL(cmp.Or(given.URL, chosen.URL, defaultURL))
	return chosen, err
}

// parseWorkerURL returns the URL for an address that may lack its scheme. Errors don't repeat the address, which may
// contain a password.
func parseWorkerURL(address string) (string, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}

	parsed, err := url.Parse(address)
	switch {
	case err != nil, parsed.Host == "", parsed.Scheme != "http" && parsed.Scheme != "https":
		return "", usageErrorf("--url must be the URL of a worker, such as %s", defaultURL)
	case parsed.User != nil:
		return "", usageErrorf("--url must not contain a user or a password: use --user")
	}
	return strings.TrimSuffix(address, "/"), nil
}

// contextFile is the file in which a user's contexts are kept.
type contextFile struct {
	Current  string            `json:"current" yaml:"current"`
	Contexts map[string]target `json:"contexts" yaml:"contexts"`
}

func contextsPath() (string, error) {
	folder, err := os.UserConfigDir()
	return filepath.Join(folder, "penstock", "contexts.yaml"), err
}

func readContexts() (*contextFile, error) {
	file := &contextFile{}
	path, err := contextsPath()
	if err != nil {
		return file, nil // a user without a home, as in a container, has no contexts
	}
	content, err := textfile.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("reading the contexts: %w", err)
	}

	decoder := yaml.NewDecoder(bytes.NewReader(content))
	decoder.KnownFields(true)
	if err := decoder.Decode(file); err != nil && err != io.EOF {
		return nil, usageErrorf("reading the contexts in %s: %w", path, err)
	}
	return file, nil
}

func (f *contextFile) find(name string) (target, error) {
	t, exists := f.Contexts[name]
	if !exists {
		return target{}, exitErrorf(exitNotFound, "there is no context %q: see penstock context list", name)
	}
	return t, nil
}

// write replaces the file in one step. Only its owner can read it.
func (f *contextFile) write() error {
	path, err := contextsPath()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}

	temporary, err := os.CreateTemp(filepath.Dir(path), "contexts")
	if err != nil {
		return err
	}
	defer os.Remove(temporary.Name())
	if err := errors.Join(writeYAML(temporary, f), temporary.Close()); err != nil {
		return err
	}
	return os.Rename(temporary.Name(), path)
}
