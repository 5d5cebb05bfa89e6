package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
)

// JoinAsPEM returns the content of a file with certificates and of one with their key, which may be PEM or DER.
func JoinAsPEM(certificatePath, keyPath string) (string, error) {
	certificates, err := ReadFile(certificatePath)
	if err != nil {
		return "", fmt.Errorf("reading the certificate file %q: %w", certificatePath, err)
	}
	key, err := ReadFile(keyPath)
	if err != nil {
		return "", fmt.Errorf("reading the key file %q: %w", keyPath, err)
	}

	if !bytes.Contains(key, []byte("-----BEGIN ")) {
		block := &pem.Block{Type: "PRIVATE KEY", Bytes: key}
		if _, err := x509.ParsePKCS8PrivateKey(key); err != nil {
			block.Type = "ENCRYPTED PRIVATE KEY"
		}
		key = pem.EncodeToMemory(block)
	}
	return string(certificates) + "\n" + string(key), nil
}
