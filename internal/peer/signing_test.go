package peer

import (
	"net/http"
	"testing"
	"time"
)

func TestSignaturesOfEveryAlgorithmAreVerified(t *testing.T) {
	now := time.Now()
	for _, algorithm := range Algorithms() {
		signing := Signing{KeyAlgorithm: algorithm, KeyTTL: time.Minute, Algorithm: algorithm, Accepted: []string{algorithm}}
		key, header := signing.NewKey(now), http.Header{}
		signing.Sign(key, header, []byte("body"))

		if err := signing.Verify(key, NewSignedBody(header, []byte("body"))); err != nil {
			t.Errorf("%s: %v", algorithm, err)
		}
		for what, err := range map[string]error{
			"another body":                    signing.Verify(key, NewSignedBody(header, []byte("bodY"))),
			"another key":                     signing.Verify(signing.NewKey(now), NewSignedBody(header, []byte("body"))),
			"an algorithm it does not accept": Signing{Accepted: []string{"none"}}.Verify(key, NewSignedBody(header, []byte("body"))),
		} {
			if err == nil {
				t.Errorf("%s: %s is accepted", algorithm, what)
			}
		}
	}
}

// TestASignatureIsThatOfJava compares a signature with one that Java's Mac made.
func TestASignatureIsThatOfJava(t *testing.T) {
	header := http.Header{}
	Default.Sign(Key{Secret: []byte("key")}, header, []byte("The quick brown fox jumps over the lazy dog"))

	if got := header.Get(SignatureHeader); got != "97yD9DBThCSxMpjmqm+xQ+9NWaFJRhdZl0edvC0aPNg=" {
		t.Error(got)
	}
}

func TestKeysExpire(t *testing.T) {
	now := time.Now()
	key := Default.NewKey(now)
	if expires := Default.Expires(key); !expires.Equal(now.Add(time.Hour)) || len(key.Secret) != 32 {
		t.Errorf("a key of %d bytes expires at %v", len(key.Secret), expires)
	}

	longer, otherAlgorithm := Default, Default
	longer.KeyBits = 512
	otherAlgorithm.KeyAlgorithm = "HmacSHA512"
	for _, signing := range []Signing{longer, otherAlgorithm} {
		if !signing.Expires(key).IsZero() || !signing.Expires(Key{}).IsZero() {
			t.Errorf("%+v: a key of another kind is kept", signing)
		}
		if n := len(signing.NewKey(now).Secret); n != 64 {
			t.Errorf("%+v: a new key has %d bytes", signing, n)
		}
	}
}
