package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/localfile"
)

const (
	defaultURL     = "http://127.0.0.1:8083"
	defaultBrokers = "127.0.0.1:9092"

	URLVariable      = "PENSTOCK_URL"
	ContextVariable  = "PENSTOCK_CONTEXT"
	PasswordVariable = "PENSTOCK_PASSWORD"
	tokenVariable    = "PENSTOCK_TOKEN"
)

// IsVariable reports whether an environment variable is one of this package. Then it is no setting of a server.
func IsVariable(name string) bool {
	isOfLogin := slices.ContainsFunc(LoginFlags(&Target{}), func(flag ContextFlag) bool { return variableOf(flag) == name })
	return isOfLogin || slices.Contains([]string{URLVariable, ContextVariable, PasswordVariable, tokenVariable}, name)
}

// Target holds the addresses of the servers and the login. A context is a target with a name.
type Target struct {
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

// ChooseTarget returns the target of a command, given its flags. Flags win over the environment, and that wins over the
// current context. The three are never mixed, since they may mean different clusters (I3).
func ChooseTarget(contextName string, given Target) (chosen Target, err error) {
	if contextName == "" && given == (Target{}) {
		contextName, given.URL = os.Getenv(ContextVariable), os.Getenv(URLVariable)
	}

	if contextName != "" || given == (Target{}) {
		file, err := ReadContexts()
		if err != nil {
			return Target{}, err
		}
		contextName = cmp.Or(contextName, file.Current)
		if contextName == "" {
			return Target{URL: defaultURL, Brokers: defaultBrokers}, nil
		}
		if chosen, err = file.Find(contextName); err != nil {
			return Target{}, exit.UsageErrorf("%w", err) // NotFound would seem to be about the command's argument
		}
	}

	chosen.Brokers = cmp.Or(given.Brokers, chosen.Brokers)
	chosen.URL, err = ParseWorkerURL(cmp.Or(given.URL, chosen.URL, defaultURL))
	return chosen, err
}

// ParseWorkerURL returns the URL for an address that may lack its scheme. Errors don't repeat the address, which may
// contain a password.
func ParseWorkerURL(address string) (string, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}

	parsed, err := url.Parse(address)
	switch {
	case err != nil, parsed.Host == "", parsed.Scheme != "http" && parsed.Scheme != "https":
		return "", exit.UsageErrorf("--url must be the URL of a worker, such as %s", defaultURL)
	case parsed.User != nil:
		return "", exit.UsageErrorf("--url must not contain a user or a password: use --user")
	}
	return strings.TrimSuffix(address, "/"), nil
}

// ContextFile is the file in which a user's contexts are kept.
type ContextFile struct {
	Current  string            `json:"current" yaml:"current"`
	Contexts map[string]Target `json:"contexts" yaml:"contexts"`
}

// ContextsPath returns the path of the file with the user's contexts.
func ContextsPath() (string, error) {
	folder, err := os.UserConfigDir()
	return filepath.Join(folder, "penstock", "contexts.yaml"), err
}

// ReadContexts reads the user's contexts. A missing file has none.
func ReadContexts() (*ContextFile, error) {
	file := &ContextFile{}
	path, err := ContextsPath()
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
		return nil, exit.UsageErrorf("reading the contexts in %s: %w", path, err)
	}
	return file, nil
}

// Find returns the context with a name.
func (f *ContextFile) Find(name string) (Target, error) {
	t, exists := f.Contexts[name]
	if !exists {
		return Target{}, exit.Errorf(exit.NotFound, "there is no context %q: see penstock context list", name)
	}
	return t, nil
}

// Write replaces the file in one step. Only its owner can read it.
func (f *ContextFile) Write() error {
	path, err := ContextsPath()
	if err != nil {
		return err
	}
	return localfile.Replace(path, func(w io.Writer) error { return WriteYAML(w, f) })
}

// ListContextNames returns the sorted names of the user's contexts.
func ListContextNames(context.Context) ([]string, error) {
	file, err := ReadContexts()
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(file.Contexts)), nil
}

// ContextFlag is a flag that sets a field of a context.
type ContextFlag struct {
	Name  string
	Field *string
	Doc   string
}
