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

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/kafkaclient"
)

const stores = "../../internal/format/keystore/testdata/"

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
		{map[string]string{keystore.TruststoreKey: trusted, kafkaclient.HostCheckingKey: "HTTPS"}, false},
		{map[string]string{keystore.TruststoreKey: trusted, kafkaclient.HostCheckingKey: ""}, true},
		{map[string]string{kafkaclient.HostCheckingKey: ""}, false},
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
