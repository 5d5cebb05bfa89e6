package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/format/textfile"
	"github.com/penstockio/penstock/internal/localuser"
	"github.com/penstockio/penstock/runtime/kafka"
)

// SecurityProtocolDoc is the help of --security-protocol.
const SecurityProtocolDoc = "of the brokers: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL (default: as the login and --ca-file suggest)"

// BrokerLogin is how clients log in at brokers.
type BrokerLogin struct {
	settings map[string]string
	Token    string // for SASL OAUTHBEARER, which the settings can't express

	// isGuessed is set if nobody has said that the brokers take the login. It may be one for the worker alone.
	isGuessed bool
}

// Options returns what a client needs besides the settings.
func (l BrokerLogin) Options() []kgo.Opt {
	if l.Token == "" {
		return nil
	}
	return []kgo.Opt{kgo.SASL(oauth.Auth{Token: l.Token}.AsMechanism())}
}

func (l BrokerLogin) hasSASL() bool {
	return l.Token != "" || strings.HasPrefix(strings.ToUpper(l.settings["security.protocol"]), "SASL_")
}

func (l BrokerLogin) isAnonymous() bool {
	return !l.hasSASL() && l.settings[keystore.KeystoreKey] == "" && l.settings[keystore.PrivateKeyKey] == ""
}

// withLocalToken returns an anonymous login with the token of a broker that has no users.
func (l BrokerLogin) withLocalToken(token string) BrokerLogin {
	l.settings = maps.Clone(l.settings)
	l.settings["security.protocol"] = "SASL_" + l.settings["security.protocol"]
	l.settings["sasl.mechanism"] = "PLAIN"
	l.settings["sasl.jaas.config"] = fmt.Sprintf(
		`org.apache.kafka.common.security.plain.PlainLoginModule required username="%s" password="%s";`, localuser.TokenUser, token)
	return l
}

// newBrokerLogin returns the login for a target. A --kafka-config says everything by itself.
func newBrokerLogin(t Target, c Credentials) (login BrokerLogin, err error) {
	if t.KafkaConfig != "" {
		if login.settings, err = readKafkaConfig(t.KafkaConfig); err != nil {
			return login, exit.UsageErrorf("reading the context's --kafka-config: %w", err)
		}
		return login, nil
	}

	protocol := cmp.Or(strings.ToUpper(t.SecurityProtocol), guessProtocol(t, c))
	login = BrokerLogin{settings: map[string]string{"security.protocol": protocol}, isGuessed: t.SecurityProtocol == ""}
	if strings.HasSuffix(protocol, "SSL") {
		if err := addCertificates(login.settings, t); err != nil {
			return login, err
		}
	}

	switch transport, hasSASL := strings.CutPrefix(protocol, "SASL_"); {
	case !hasSASL:
	case c.Token != "":
		login.settings["security.protocol"], login.Token = transport, c.Token
	case c.User != "":
		quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
		login.settings["sasl.mechanism"] = "SCRAM-SHA-512"
		login.settings["sasl.jaas.config"] = fmt.Sprintf(
			`org.apache.kafka.common.security.scram.ScramLoginModule required username="%s" password="%s";`, quote(c.User), quote(c.Password))
	default:
		return login, exit.UsageErrorf("--security-protocol %s needs a --user or a token", protocol)
	}
	return login, nil
}

// guessProtocol returns the security protocol that goes with a login. A token never crosses a network without TLS.
func guessProtocol(t Target, c Credentials) string {
	isRemote := func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		return host != "localhost" && !net.ParseIP(host).IsLoopback()
	}

	protocol := "PLAINTEXT"
	if t.CAFile != "" || t.CertFile != "" || c.Token != "" && slices.ContainsFunc(kafka.SplitList(t.Brokers), isRemote) {
		protocol = "SSL"
	}
	if c != (Credentials{}) {
		protocol = "SASL_" + protocol
	}
	return protocol
}

func addCertificates(settings map[string]string, t Target) error {
	files := map[string]string{keystore.TruststoreKey: t.CAFile, keystore.KeystoreKey: t.CertFile}
	if t.KeyFile != "" { // a key store is one file, so two are given by their content
		delete(files, keystore.KeystoreKey)
		for key, path := range map[string]string{keystore.ChainKey: t.CertFile, keystore.PrivateKeyKey: t.KeyFile} {
			content, err := textfile.ReadFile(path)
			if err != nil {
				return exit.UsageErrorf("reading the --cert-file and its --key-file: %w", err)
			}
			settings[key] = string(content)
		}
	}

	for key, path := range files {
		if path != "" {
			settings[key] = path
		}
	}
	return nil
}

// noteIfNothingIsAllowed tells a user who has not logged in why lists are empty. Brokers leave out what a client may not see,
// without an error.
func (s *Session) noteIfNothingIsAllowed(ctx context.Context, client *kgo.Client) {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	if answer, err := request.RequestWith(ctx, client); err == nil && answer.ErrorCode == 0 && answer.ClusterAuthorizedOperations == 0 {
		s.Notef("The broker has users, and shows little or nothing without a login: %s.", BrokerLoginAdvice)
	}
}
