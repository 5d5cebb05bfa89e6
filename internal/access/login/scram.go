package login

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/access"
)

// scramExchange is a login by RFC 5802. It has two steps.
type scramExchange struct {
	logins    *Authenticator
	from      access.Origin
	mechanism access.Mechanism

	// These are set by the first step.
	identity   access.Identity
	credential access.Credential
	gs2Header  string
	nonce      string // of the client and the server together
	messages   string // both first ones, as they are signed
}

func (e *scramExchange) Step(_ context.Context, message []byte) ([]byte, *access.Session, error) {
	e.identity.Mechanism = string(e.mechanism)
	if e.nonce == "" {
		answer, err := e.challenge(string(message))
		return []byte(answer), nil, err
	}

	answer, err := e.verify(string(message))
	if err != nil {
		return nil, nil, err
	}
	session, err := e.logins.begin(e.from, e.identity)
	return []byte(answer), session, err
}

// challenge answers n,[a=user],n=user,r=nonce[,extensions].
func (e *scramExchange) challenge(message string) (string, error) {
	const maxMessageBytes = 4096

	actsAs, bare, ok := cutGS2Header(message)
	attributes := strings.Split(bare, ",")
	if !ok || len(attributes) < 2 || len(message) > maxMessageBytes {
		return "", e.fail(malformed)
	}
	name, hasName := strings.CutPrefix(attributes[0], "n=")
	clientNonce, hasNonce := strings.CutPrefix(attributes[1], "r=")
	name = unescapeName(name)

	switch {
	case !hasName || !hasNonce || clientNonce == "":
		return "", e.fail(malformed)
	case actsAs != "" && actsAs != name:
		return "", e.fail(anotherUser)
	case slices.Contains(attributes[2:], "tokenauth=true"):
		return "", e.fail("there are no delegation tokens")
	}

	store := e.logins.cfg.Store
	user, _ := store.User(name)
	e.credential = store.Decoy(name, e.mechanism)
	if credential, exists := user.Credential(e.mechanism); exists {
		e.credential = credential
	}
	e.identity.User, e.identity.Epoch = name, user.Epoch

	e.gs2Header, e.nonce = strings.TrimSuffix(message, bare), clientNonce+rand.Text()
	answer := fmt.Sprintf("r=%s,s=%s,i=%d", e.nonce, encode(e.credential.Salt), e.credential.Iterations)
	e.messages = bare + "," + answer
	return answer, nil
}

// verify answers c=header,r=nonce[,extensions],p=proof.
func (e *scramExchange) verify(message string) (string, error) {
	withoutProof, encodedProof, _ := strings.Cut(message, ",p=")
	attributes := strings.Split(withoutProof, ",")
	proof, err := base64.StdEncoding.DecodeString(encodedProof)
	if err != nil || len(proof) != len(e.credential.StoredKey) || len(attributes) < 2 {
		return "", e.fail(malformed)
	}

	// Before version 2.6.1, librdkafka repeats its own nonce before the whole one.
	hasNonce := strings.HasPrefix(attributes[1], "r=") && strings.HasSuffix(attributes[1], e.nonce)
	if !hasNonce || attributes[0] != "c="+encode([]byte(e.gs2Header)) {
		return "", e.fail("the client's second message does not belong to its first")
	}

	signed := e.messages + "," + withoutProof
	clientKey := make([]byte, len(proof))
	subtle.XORBytes(clientKey, proof, e.mechanism.HMAC(e.credential.StoredKey, signed))
	if !hmac.Equal(e.mechanism.Hash(clientKey), e.credential.StoredKey) {
		return "", e.logins.failPassword(e.from, e.identity)
	}
	return "v=" + encode(e.mechanism.HMAC(e.credential.ServerKey, signed)), nil
}

func (e *scramExchange) fail(why string) error {
	return e.logins.fail(e.from, access.Identity{Mechanism: string(e.mechanism)}, why)
}

var encode = base64.StdEncoding.EncodeToString
