package keystore

import (
	"bytes"
	"encoding/base64"
	"regexp"
)

// pemBlock matches a block of PEM. Unlike encoding/pem it needs no line breaks: a value that goes on over several lines
// of a properties file has lost them.
var pemBlock = regexp.MustCompile(`(?s)-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END [A-Z0-9 ]+-----`)

// convertPEM returns PEM in its usual form, with a decrypted key. It leaves out blocks that are damaged.
func (s Store) convertPEM(content []byte, p purpose) ([]byte, error) {
	var out []byte
	hasDecrypted := false
	for _, match := range pemBlock.FindAllSubmatch(content, -1) {
		kind, text := string(match[1]), match[2]
		if p == forKey && bytes.Contains(text, []byte("Proc-Type: 4,ENCRYPTED")) {
			return nil, errUnknownEncryption
		}

		block, err := base64.StdEncoding.AppendDecode(nil, bytes.Join(bytes.Fields(text), nil))
		if err != nil {
			continue
		}
		if p == forKey && kind == "ENCRYPTED PRIVATE KEY" {
			if hasDecrypted { // only the first key is used, and each can take a second
				continue
			}
			hasDecrypted = true

			if block, err = decryptKey(block, s.keyPassword()); err != nil {
				return nil, err
			}
			kind = "PRIVATE KEY"
		}
		out = appendPEM(out, kind, block)
	}
	return out, nil
}
