package servertls

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestARevocationListIsReadInDERAndInPEM(t *testing.T) {
	_, key, _ := ed25519.GenerateKey(nil)
	issuer := &x509.Certificate{KeyUsage: x509.KeyUsageCRLSign, SubjectKeyId: []byte{1}}
	entries := []x509.RevocationListEntry{{SerialNumber: big.NewInt(7), RevocationTime: time.Now()}}
	list := &x509.RevocationList{Number: big.NewInt(1), RevokedCertificateEntries: entries}
	der, err := x509.CreateRevocationList(rand.Reader, list, issuer, key)
	if err != nil {
		t.Fatal(err)
	}

	for name, content := range map[string][]byte{"der": der, "pem": pem.EncodeToMemory(&pem.Block{Type: "X509 CRL", Bytes: der})} {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		if revoked, err := readRevoked(path); len(revoked) != 1 {
			t.Errorf("the list in %s has %v: %v", name, revoked, err)
		}
	}
}
