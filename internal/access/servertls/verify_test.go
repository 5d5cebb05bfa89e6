package servertls

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/format/keystore"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// issue returns a certificate that may sign others. Without a parent it signs itself.
func issue(t *testing.T, name string, parent *tls.Certificate, usages ...x509.ExtKeyUsage) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		Subject:               pkix.Name{CommonName: name},
		NotAfter:              time.Now().Add(time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		ExtKeyUsage:           usages,
	}
	if parent == nil {
		parent = &tls.Certificate{Leaf: template, PrivateKey: key}
	}

	encoded, err := x509.CreateCertificate(rand.Reader, template, parent.Leaf, &key.PublicKey, parent.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := x509.ParseCertificate(encoded)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: [][]byte{encoded}, PrivateKey: key, Leaf: leaf}
}

func TestOnlyChainsThatLeadToAnAuthorityAreAccepted(t *testing.T) {
	type chain = []*tls.Certificate
	root := issue(t, "root", nil)
	upper := issue(t, "upper", root)
	lower := issue(t, "lower", upper)
	client, falseRoot := issue(t, "client", lower), issue(t, "root", nil)
	falseLower := issue(t, "lower", falseRoot)

	rootFile := filepath.Join(t.TempDir(), "root.pem")
	rootText := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Leaf.Raw})
	if err := os.WriteFile(rootFile, rootText, 0o600); err != nil {
		t.Fatal(err)
	}
	authority := testenv.NewAuthority(t)

	for _, mode := range []string{"requested", "required"} {
		_, address := serve(t, map[string]string{
			keystore.KeystoreKey:   authority.Issue("server").File,
			keystore.TruststoreKey: rootFile,
			clientAuthKey:          mode,
		})
		for name, c := range map[string]struct {
			sent       chain
			isAccepted bool
		}{
			"none":               {nil, mode == "requested"},
			"in order":           {chain{client, lower, upper}, true},
			"in another order":   {chain{client, root, upper, falseLower, lower}, true},
			"with a gap":         {chain{client, lower}, false},
			"signed by itself":   {chain{falseRoot}, false},
			"with a false root":  {chain{issue(t, "client", falseLower), falseLower, falseRoot, upper}, false},
			"only for servers":   {chain{issue(t, "client", root, x509.ExtKeyUsageServerAuth)}, false},
			"with too many more": {append(chain{client, lower}, slices.Repeat(chain{upper}, 9)...), false},
		} {
			var own testenv.Certificate
			for _, certificate := range slices.Backward(c.sent) {
				own.Certificate.Certificate = slices.Insert(own.Certificate.Certificate, 0, certificate.Leaf.Raw)
				own.PrivateKey = certificate.PrivateKey
			}

			if _, err := connect(address, authority.ClientConfig(own)); (err == nil) != c.isAccepted {
				t.Errorf("%s, %s: want accepted %t, got the error %v", mode, name, c.isAccepted, err)
			}
		}
	}
}

func TestKeysThatAClientHasMadeUpAreNeverUsed(t *testing.T) {
	l := &loaded{config: &tls.Config{ClientCAs: x509.NewCertPool()}}
	l.config.ClientCAs.AddCert(issue(t, "root", nil).Leaf)
	sent := []*x509.Certificate{issue(t, "client", issue(t, "x", nil)).Leaf, issue(t, "x", nil).Leaf}

	err := l.verify(sent)

	// Package x509 names the candidate whose key it has tried in vain.
	if err == nil || strings.Contains(err.Error(), "candidate authority") {
		t.Errorf("got the error %v", err)
	}
}
