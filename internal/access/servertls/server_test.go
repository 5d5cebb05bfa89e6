package servertls

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// serve starts a server that answers each connection with one byte, and returns its address.
func serve(t *testing.T, settings map[string]string) (*Server, string) {
	t.Helper()
	s, err := New(settings, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	listener, err := tls.Listen("tcp", "127.0.0.1:0", s.Config())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			go func() {
				_, _ = conn.Write([]byte{1})
				conn.Close()
			}()
		}
	}()
	return s, listener.Addr().String()
}

// connect returns the name in the server's certificate.
func connect(address string, config *tls.Config) (string, error) {
	conn, err := tls.Dial("tcp", address, config)
	if err != nil {
		return "", err
	}
	defer conn.Close()

	_, err = io.ReadAll(conn) // with TLS 1.3 a refusal comes after the handshake
	return conn.ConnectionState().PeerCertificates[0].Subject.CommonName, err
}

func replace(t *testing.T, file, with string) {
	t.Helper()
	if err := os.Rename(with, file); err != nil {
		t.Fatal(err)
	}
}

func TestNoHandshakeFailsWhileTheCertificateIsReplaced(t *testing.T) {
	authority := testenv.NewAuthority(t)
	file := authority.Issue("first").File
	s, address := serve(t, map[string]string{keystore.KeystoreKey: file})

	var clients sync.WaitGroup
	for range 4 {
		clients.Go(func() {
			for range 250 {
				if _, err := connect(address, authority.ClientConfig()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for i := range 30 {
		name := strings.Repeat("x", i+1)
		replace(t, file, authority.Issue(name).File)
		s.Reload()
		if got, err := connect(address, authority.ClientConfig()); got != name {
			t.Errorf("the server has %q, want %q: %v", got, name, err)
		}
	}
	clients.Wait()
}

func TestFilesThatCanNotBeUsedChangeNothingAndAreReported(t *testing.T) {
	authority := testenv.NewAuthority(t)
	file := authority.Issue("first").File
	s, address := serve(t, map[string]string{keystore.KeystoreKey: file})

	for _, bad := range []string{authority.CRLFile, authority.IssueUntil("expired", time.Now().Add(-time.Hour)).File} {
		replace(t, file, bad)
		s.Reload()
		if name, err := connect(address, authority.ClientConfig()); name != "first" || !strings.Contains(s.Warning(), "can't be used") {
			t.Errorf("the server has %q (%v), and warns %q", name, err, s.Warning())
		}
	}

	replace(t, file, authority.IssueUntil("short", time.Now().AddDate(0, 0, 5)).File)
	if !s.Reload() || !strings.Contains(s.Warning(), "expires on") {
		t.Errorf("with a certificate for five days, the warning is %q", s.Warning())
	}
}

// It holds CVE-2025-68121: a session that is resumed must not get past new authorities.
func TestAClientThatIsNoLongerTrustedCanNotResume(t *testing.T) {
	for name, distrust := range map[string]func(*testenv.Authority, testenv.Certificate){
		"revoked":           func(a *testenv.Authority, c testenv.Certificate) { a.Revoke(c) },
		"authority removed": func(a *testenv.Authority, _ testenv.Certificate) { replace(t, a.File, testenv.NewAuthority(t).File) },
	} {
		authority := testenv.NewAuthority(t)
		s, address := serve(t, map[string]string{
			keystore.KeystoreKey:   authority.Issue("server").File,
			keystore.TruststoreKey: authority.File,
			crlKey:                 authority.CRLFile,
			clientAuthKey:          "required",
		})
		client := authority.Issue("client")
		config, chain := authority.ClientConfig(client), []*x509.Certificate{client.Leaf}
		config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
		if _, err := connect(address, config); err != nil || s.Verify(chain) != nil {
			t.Fatalf("at first: %v, %v", err, s.Verify(chain))
		}

		distrust(authority, client)
		testenv.Eventually(t, time.Minute, "the change is noticed", func() bool {
			_ = os.Chtimes(authority.File, time.Now(), time.Now())
			return s.Reload()
		})

		if _, err := connect(address, config); err == nil || s.Verify(chain) == nil {
			t.Errorf("%s: a new connection gets %v, and an open one %v", name, err, s.Verify(chain))
		}
	}
}

func TestTheClientChoosesAmongCertificatesAndNotAnOldVersion(t *testing.T) {
	authority := testenv.NewAuthority(t)
	files := authority.Issue("a").File + "," + authority.Issue("b").File
	_, address := serve(t, map[string]string{keystore.KeystoreKey: files, protocolsKey: "TLSv1.3"})

	for host, want := range map[string]string{"127.0.0.1": "a", "a.test": "a", "b.test": "b"} {
		config := authority.ClientConfig()
		config.ServerName = host
		if got, err := connect(address, config); got != want {
			t.Errorf("%s has the certificate %q: %v", host, got, err)
		}

		config.MaxVersion = tls.VersionTLS12
		if _, err := connect(address, config); err == nil {
			t.Error("TLS 1.2 was served")
		}
	}
}

func TestOnlyListedCipherSuitesAreServed(t *testing.T) {
	authority := testenv.NewAuthority(t)
	_, address := serve(t, map[string]string{
		keystore.KeystoreKey: authority.Issue("a").File,
		ciphersKey:           "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
	})

	conn, err := tls.Dial("tcp", address, authority.ClientConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	if suite := tls.CipherSuiteName(conn.ConnectionState().CipherSuite); !strings.Contains(suite, "WITH_AES_256") {
		t.Errorf("%s was served", suite)
	}
}

func TestWrongSettingsAreRefusedByName(t *testing.T) {
	authority := testenv.NewAuthority(t)
	for want, wrong := range map[string]map[string]string{
		keystore.KeystoreKey:   {keystore.KeystoreKey: authority.File},
		keystore.TruststoreKey: {clientAuthKey: "required"},
		clientAuthKey:          {clientAuthKey: "yes"},
		protocolsKey:           {protocolsKey: "TLSv1.1"},
		ciphersKey:             {ciphersKey: "TLS_RSA_WITH_RC4_128_SHA"},
		"TLS 1.3":              {ciphersKey: "TLS_AES_256_GCM_SHA384"},
		crlKey:                 {crlKey: authority.File, clientAuthKey: "required", keystore.TruststoreKey: authority.File},
	} {
		settings := map[string]string{keystore.KeystoreKey: authority.Issue("server").File}
		maps.Copy(settings, wrong)

		if _, err := New(settings, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", wrong, err)
		}
	}
}
