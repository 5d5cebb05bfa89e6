package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// The headers of Standard Webhooks.
const (
	idHeader        = "Webhook-Id"
	timestampHeader = "Webhook-Timestamp"
	signatureHeader = "Webhook-Signature"
)

// Key returns the key of a secret: the base64 after whsec_, or else the secret's own bytes.
func Key(secret string) ([]byte, error) {
	key := []byte(secret)
	if encoded, isEncoded := strings.CutPrefix(secret, "whsec_"); isEncoded {
		var err error
		if key, err = base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "=")); err != nil {
			return nil, errors.New("what follows whsec_ must be base64")
		}
	}

	if len(key) == 0 {
		return nil, errors.New("a secret must not be empty")
	}
	return key, nil
}

// Sign sets the headers of Standard Webhooks for a body, with one signature for each key.
func Sign(header http.Header, id string, now time.Time, body []byte, keys [][]byte) {
	timestamp := strconv.FormatInt(now.Unix(), 10)
	header.Set(idHeader, id)
	header.Set(timestampHeader, timestamp)

	var signatures []string
	for _, key := range keys {
		signatures = append(signatures, standardSignature(key, id, timestamp, body))
	}
	if len(signatures) > 0 {
		header.Set(signatureHeader, strings.Join(signatures, " "))
	}
}

func standardSignature(key []byte, id, timestamp string, body []byte) string {
	return "v1," + base64.StdEncoding.EncodeToString(digest(key, id+"."+timestamp+".", body))
}

func digest(key []byte, prefix string, body []byte) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(prefix))
	mac.Write(body)
	return mac.Sum(nil)
}
