package awsiam

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// SigningAdvice is the remedy that users see when Amazon OpenSearch Service refuses a signed request.
const SigningAdvice = "Check that the domain's access policy allows es:ESHttp* to the AWS identity, and that fine-grained access " +
	"control maps that identity to a role"

// SignSearchRequests returns a transport that signs each request for Amazon OpenSearch Service with Signature Version 4, and
// passes it to next. Its own errors are a [*dial.Error].
func (c AuthConfig) SignSearchRequests(next http.RoundTripper) http.RoundTripper {
	return &signingTransport{auth: c, next: next, signer: v4.NewSigner()}
}

type signingTransport struct {
	auth   AuthConfig
	next   http.RoundTripper
	signer *v4.Signer
}

func (t *signingTransport) RoundTrip(unsigned *http.Request) (*http.Response, error) {
	ctx, host := unsigned.Context(), strings.ToLower(unsigned.URL.Hostname())
	r := unsigned.Clone(ctx)
	hash, err := hashBody(r)
	if err != nil {
		return nil, err
	}

	sdk, region, err := t.auth.sdkFor(ctx, host, searchRegionOf(host))
	if err != nil {
		return nil, err
	}
	credentials, err := sdk.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, credentialsError(err)
	}

	service := "es"
	if strings.Contains(host, ".aoss.") { // OpenSearch Serverless
		service = "aoss"
	}
	r.Header.Set("X-Amz-Content-Sha256", hash)
	if err := t.signer.SignHTTP(ctx, credentials, r, hash, service, region, time.Now()); err != nil {
		return nil, err
	}
	return t.next.RoundTrip(r)
}

// hashBody returns the SHA-256 of a request's body in hexadecimal, and gives the request a body that can still be read.
func hashBody(r *http.Request) (string, error) {
	var body bytes.Buffer
	if r.Body != nil && r.Body != http.NoBody {
		body.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
		_, err := body.ReadFrom(r.Body)
		if _ = r.Body.Close(); err != nil {
			return "", err
		}
		r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body.Bytes())), int64(body.Len())
	}

	sum := sha256.Sum256(body.Bytes())
	return hex.EncodeToString(sum[:]), nil
}

var searchHost = regexp.MustCompile(`\.([a-z]+(?:-[a-z]+)+-\d+)\.(?:(?:es|aoss)\.amazonaws\.com(?:\.cn)?|on\.aws)\.?$`)

// searchRegionOf returns the region in a host name such as search-shop-abc.eu-west-1.es.amazonaws.com, or "".
func searchRegionOf(host string) string {
	if match := searchHost.FindStringSubmatch(host); match != nil {
		return match[1]
	}
	return ""
}
