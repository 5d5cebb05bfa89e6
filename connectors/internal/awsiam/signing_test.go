package awsiam

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// recorder keeps the last request in the place of a network.
type recorder struct{ last *http.Request }

func (r *recorder) RoundTrip(request *http.Request) (*http.Response, error) {
	r.last = request
	return &http.Response{Body: http.NoBody}, nil
}

func TestARequestIsSignedForTheRegionAndServiceOfItsHost(t *testing.T) {
	isolate(t, "", "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=secret", "AWS_SESSION_TOKEN=token", "AWS_REGION=of-sdk-1")
	for _, c := range [][3]string{
		{"search-shop-abc.eu-west-1.es.amazonaws.com:443", "", "eu-west-1/es"},
		{"vpc-shop-abc.cn-north-1.es.amazonaws.com.cn", "", "cn-north-1/es"},
		{"search-shop-abc.aos.us-east-2.on.aws", "", "us-east-2/es"},
		{"abc.us-gov-west-1.aoss.amazonaws.com", "", "us-gov-west-1/aoss"},
		{"search-shop-abc.eu-west-1.es.amazonaws.com", "of-setting-1", "of-setting-1/es"},
		{"search:9200", "", "of-sdk-1/es"},
	} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+c[0]+"/_bulk", strings.NewReader("{}"))
		sent := &recorder{}

		response, err := AuthConfig{AWSRegion: c[1]}.SignSearchRequests(sent).RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		_ = response.Body.Close()

		header := sent.last.Header
		body, _ := io.ReadAll(sent.last.Body)
		if !strings.Contains(header.Get("Authorization"), "/"+c[2]+"/aws4_request") || header.Get("X-Amz-Security-Token") != "token" || string(body) != "{}" {
			t.Errorf("%s gets %v and the body %s, want a signature for %s", c[0], header, body, c[2])
		}
		if len(request.Header) > 0 {
			t.Errorf("the caller's request has got %v", request.Header)
		}
	}
}
