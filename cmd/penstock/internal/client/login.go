package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/rest/api"
)

// LoginAdvice says how a command logs in.
const LoginAdvice = "log in with --user NAME and $" + PasswordVariable + " or --password-file, with --token-file, or with " +
	"--cert-file; penstock context set keeps these"

// BrokerLoginAdvice is LoginAdvice for brokers.
const BrokerLoginAdvice = LoginAdvice + ". The broker's listener has to take logins, as with " +
	"broker.listeners=SASL_PLAINTEXT://127.0.0.1:9092"

// LoginFlags returns the flags that say how to log in, at a worker and at brokers. Each is also an environment variable.
func LoginFlags(t *Target) []ContextFlag {
	return []ContextFlag{
		{"user", &t.User, "user to authenticate as"},
		{"password-file", &t.PasswordFile, "`file` with the user's password (default: $" + PasswordVariable + ")"},
		{"token-file", &t.TokenFile, "`file` with a token to authenticate with (default: $" + tokenVariable + ")"},
		{"ca-file", &t.CAFile, "PEM `file` with the certificate authorities of the servers (default: the system's)"},
		{"cert-file", &t.CertFile, "PEM `file` with a client certificate for mTLS"},
		{"key-file", &t.KeyFile, "PEM `file` with the key of that certificate (default: in the same file)"},
	}
}

// variableOf returns the environment variable for a flag, such as PENSTOCK_CA_FILE.
func variableOf(flag ContextFlag) string {
	return "PENSTOCK_" + strings.ToUpper(strings.ReplaceAll(flag.Name, "-", "_"))
}

func (s *Session) addLoginFlags(command *cobra.Command) {
	for _, flag := range LoginFlags(&s.login) {
		if flag.Name == "user" && command.Flags().Lookup("user") != nil { // the command is about another user
			flag.Name = "login"
		}
		command.Flags().StringVar(flag.Field, flag.Name, "", flag.Doc)
	}
}

func loginFromEnvironment() (t Target) {
	for _, flag := range LoginFlags(&t) {
		*flag.Field = os.Getenv(variableOf(flag))
	}
	return t
}

// withLogin returns t with another login, as far as one is given. A password file never goes with another user than its own.
func (t Target) withLogin(given Target) Target {
	if given.TokenFile != "" || given.User != "" && given.User != t.User {
		t.User, t.PasswordFile, t.TokenFile = given.User, given.PasswordFile, given.TokenFile
	}
	if given.CertFile != "" {
		t.CertFile, t.KeyFile = given.CertFile, given.KeyFile
	}

	t.PasswordFile = cmp.Or(given.PasswordFile, t.PasswordFile)
	t.CAFile = cmp.Or(given.CAFile, t.CAFile)
	t.SecurityProtocol = cmp.Or(given.SecurityProtocol, t.SecurityProtocol)
	return t
}

// Credentials are the secrets with which a command logs in. It has a user or a token, or neither.
type Credentials struct {
	User, Password, Token string

	// verbatim is the password as its file has it, such as with a byte order mark. Earlier versions stored it so.
	verbatim string
}

// Fallback returns the credentials to try if c is refused. ok is false if there are none.
func (c Credentials) Fallback() (_ Credentials, ok bool) {
	return Credentials{User: c.User, Password: c.verbatim}, c.verbatim != "" && c.verbatim != c.Password
}

func readCredentials(t Target) (c Credentials, err error) {
	switch {
	case t.User != "" && t.TokenFile != "":
		return c, exit.UsageErrorf("give either --user or --token-file")
	case t.TokenFile != "":
		c.Token, _, err = ReadSecretFile("--token-file", t.TokenFile)
	case t.User == "":
		c.Token = os.Getenv(tokenVariable)
	case t.PasswordFile != "":
		c.Password, c.verbatim, err = ReadSecretFile("--password-file", t.PasswordFile)
	default:
		var isSet bool
		if c.Password, isSet = os.LookupEnv(PasswordVariable); !isSet {
			return c, exit.UsageErrorf("user %s has no password: set %s, or give a --password-file", t.User, PasswordVariable)
		}
	}

	c.User = t.User
	return c, err
}

// ReadSecretFile is [textfile.ReadSecret]. Its error does not repeat the path, which may be the secret itself.
func ReadSecretFile(flag, path string) (secret, verbatim string, err error) {
	if secret, verbatim, err = textfile.ReadSecret(path); err != nil {
		return "", "", exit.UsageErrorf("reading the %s: %w", flag, errors.Unwrap(err))
	}
	return secret, verbatim, nil
}

// readTLS returns the configuration for an https URL, or nil if the default will do.
func readTLS(t Target) (*tls.Config, error) {
	if t.CAFile == "" && t.CertFile == "" {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}

	if t.CAFile != "" {
		content, err := textfile.ReadFile(t.CAFile)
		if err != nil {
			return nil, exit.UsageErrorf("reading the --ca-file: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(content) {
			return nil, exit.UsageErrorf("the --ca-file %s has no certificate in PEM format", t.CAFile)
		}
	}

	if t.CertFile != "" {
		certificate, err := readKeyPair(t.CertFile, cmp.Or(t.KeyFile, t.CertFile))
		if err != nil {
			return nil, exit.UsageErrorf("reading the --cert-file and its --key-file: %w", err)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
}

func readKeyPair(certFile, keyFile string) (tls.Certificate, error) {
	chain, chainErr := textfile.ReadFile(certFile)
	key, keyErr := textfile.ReadFile(keyFile)
	if err := cmp.Or(chainErr, keyErr); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(chain, key)
}

// deniedByBroker are the errors of a client that lacks a right.
var deniedByBroker = []error{
	kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
	kerr.TransactionalIDAuthorizationFailed,
}

// IsUnauthorized reports whether a worker has answered that a login is missing or wrong.
func IsUnauthorized(err error) bool {
	answer, isAnswer := errors.AsType[*api.Error](err)
	return isAnswer && answer.ErrorCode == http.StatusUnauthorized
}

// withLoginAdvice adds to an error how to log in, if that would help.
func (s *Session) withLoginAdvice(command *cobra.Command, err error) error {
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	isDenied := slices.ContainsFunc(deniedByBroker, func(denial error) bool { return errors.Is(err, denial) })

	switch {
	case IsUnauthorized(err) && strings.Contains(err.Error(), localuser.Setting): // there are no users to log in as
	case IsUnauthorized(err) && s.Transport.Credentials == Credentials{}:
		advice := LoginAdvice
		if command.Flags().Lookup("login") != nil {
			advice = strings.Replace(advice, "--user", "--login", 1)
		}
		return exit.Errorf(exit.Refused, "%s needs a login: %s", s.Worker.Base, advice)
	case isUntrusted:
		return fmt.Errorf("%w: name the server's authority with --ca-file", err)
	case isDenied && s.Brokers.Login.isAnonymous():
		return fmt.Errorf("%w: %s", err, BrokerLoginAdvice)
	}
	return err
}
