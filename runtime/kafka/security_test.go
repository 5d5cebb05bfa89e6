package kafka

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/keystore"
)

func TestLoginModuleStringsAreUnescapedAsInJava(t *testing.T) {
	for _, c := range []struct{ quoted, want string }{
		{`plain`, `plain`},
		{`p\"q`, `p"q`},
		{`back\\slash`, `back\slash`},
		{`\\n`, `\n`},
		{`tab\tnewline\n`, "tab\tnewline\n"},
		{`\q\é`, `qé`},
		{`\101\7\477\8`, "A\a'78"},
	} {
		jaas := `org.apache.kafka.common.security.plain.PlainLoginModule required username="` + c.quoted +
			`" password="` + c.quoted + `";`

		user, password, err := readLoginModule(jaas)
		if err != nil || user != c.want || password != c.want {
			t.Errorf("%s: got user %q, password %q (%v), want %q", c.quoted, user, password, err, c.want)
		}
	}
}

// Kafka 4.3.1 reads these options in the same way, except that it refuses a word that begins with a digit.
func TestLoginModuleIsParsedAsInKafka(t *testing.T) {
	const refused = ""
	for options, want := range map[string]string{
		`username='anna' password='s3"\'';`:                        `anna s3"'`,
		`username=anna password=s3-cr_et$1.é;`:                     `anna s3-cr_et$1.é`,
		`username=anna password=123;`:                              `anna 123`,
		`username=anna password="";`:                               `anna `,
		`"username" = a password=s3 username=c tokenauth=true ; `:  `c s3`,
		`xusername="x" password="username='s3'; /*" username=a;`:   `a username='s3'; /*`,
		"/* username=\"x\" */ username=a // c\n\tpassword=\"s3\";": `a s3`,

		`username=a;`:                             refused,
		`username=a password=;`:                   refused,
		`username=a password=s3`:                  refused,
		`username=a password="s3;`:                refused,
		`username=a password=s3@b;`:               refused,
		`username=a password=s3/b;`:               refused,
		`username=a password=s3; N required x=y;`: refused,
	} {
		user, password, err := readLoginModule("org.example.LoginModule required " + options)

		if want == refused && (err == nil || strings.Contains(err.Error(), "s3")) {
			t.Errorf("%s: got %v, want an error without the password", options, err)
		}
		if got := user + " " + password; want != refused && got != want {
			t.Errorf("%s: got %q (%v), want %q", options, got, err, want)
		}
	}
}

const stores = "../../internal/keystore/testdata/"

// inlinePEM returns a file as a properties file gives it: in one line.
func inlinePEM(t *testing.T, name string) string {
	content, err := os.ReadFile(stores + name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(content), "\n", " ")
}

// shakeHands connects to a server whose certificate is for localhost, and which asks for the client's if there is one.
func shakeHands(t *testing.T, host string, settings map[string]string) error {
	config, err := TLSConfig(settings)
	if err != nil {
		return err
	}
	config.ServerName = host

	certificate, err := tls.LoadX509KeyPair(stores+"certificate.pem", stores+"key.pem")
	if err != nil {
		t.Fatal(err)
	}
	server := &tls.Config{Certificates: []tls.Certificate{certificate}}
	if settings[keystore.KeystoreKey] != "" || settings[keystore.PrivateKeyKey] != "" {
		server.ClientAuth = tls.RequireAnyClientCert
	}

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	served := make(chan error, 1)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			err = tls.Server(conn, server).Handshake()
			conn.Close()
		}
		served <- err
	}()

	conn, err := tls.Dial("tcp", listener.Addr().String(), config)
	if err != nil {
		return err
	}
	defer conn.Close()
	return <-served
}

func TestEveryKindOfStoreIsRead(t *testing.T) {
	certificate := inlinePEM(t, "certificate.pem")
	for name, settings := range map[string]map[string]string{
		"JKS":           {keystore.TruststoreKey: stores + "truststore.jks", keystore.KeystoreKey: stores + "keystore.jks"},
		"PKCS12":        {keystore.TruststoreKey: stores + "truststore.p12", keystore.KeystoreKey: stores + "keystore.p12"},
		"PEM file":      {keystore.TruststoreKey: stores + "certificate.pem"},
		"PEM":           {keystore.AuthoritiesKey: certificate, keystore.ChainKey: certificate, keystore.PrivateKeyKey: inlinePEM(t, "key.pem")},
		"encrypted PEM": {keystore.AuthoritiesKey: certificate, keystore.ChainKey: certificate, keystore.PrivateKeyKey: inlinePEM(t, "key-aes256.pem")},
	} {
		maps.Copy(settings, storePasswords)

		if err := shakeHands(t, "localhost", settings); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

var storePasswords = map[string]string{
	"ssl.truststore.password": "storepass",
	"ssl.keystore.password":   "storepass",
	keystore.KeyPasswordKey:   "keypass",
}

func TestWrongPasswordOfStoreIsNamed(t *testing.T) {
	for key := range storePasswords {
		settings := map[string]string{keystore.TruststoreKey: stores + "truststore.jks", keystore.KeystoreKey: stores + "keystore.jks"}
		maps.Copy(settings, storePasswords)
		settings[key] = "s3cret"

		_, err := TLSConfig(settings)

		if err == nil || !strings.HasSuffix(err.Error(), "check "+key) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v", key, err)
		}
	}
}

func TestEmptyIdentificationAlgorithmSkipsOnlyTheHostName(t *testing.T) {
	const trusted = stores + "certificate.pem"
	for _, c := range []struct {
		settings   map[string]string
		isAccepted bool
	}{
		{map[string]string{keystore.TruststoreKey: trusted}, false},
		{map[string]string{keystore.TruststoreKey: trusted, hostCheckingKey: "HTTPS"}, false},
		{map[string]string{keystore.TruststoreKey: trusted, hostCheckingKey: ""}, true},
		{map[string]string{hostCheckingKey: ""}, false},
	} {
		err := shakeHands(t, "other.example", c.settings)

		_, isRefused := errors.AsType[*tls.CertificateVerificationError](err)
		if c.isAccepted && err != nil || !c.isAccepted && !isRefused {
			t.Errorf("%v: got %v", c.settings, err)
		}
	}
}

func TestStoresOfARoleReplaceThoseOfTheWorker(t *testing.T) {
	certificate := inlinePEM(t, "certificate.pem")
	own := map[string]string{keystore.AuthoritiesKey: certificate, keystore.ChainKey: certificate, keystore.PrivateKeyKey: inlinePEM(t, "key.pem")}
	worker := map[string]string{
		"security.protocol":    "SSL",
		keystore.TruststoreKey: stores + "truststore.jks",
		keystore.KeystoreKey:   stores + "keystore.jks",
	}
	maps.Copy(worker, storePasswords)
	clients, err := New(Config{Bootstrap: []string{"127.0.0.1:1"}, Props: worker}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	err = errors.Join(clients.CheckOverrides("producer", own), clients.OfProducers(own).CheckOverrides("admin", nil))
	if err != nil {
		t.Error(err)
	}
}
