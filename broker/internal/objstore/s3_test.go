package objstore

import (
	"testing"
	"time"
)

// Signing a URL sends no request.
func TestDualStackCanBeTurnedOff(t *testing.T) {
	for avoids, want := range map[bool]string{
		false: "history.s3.dualstack.eu-central-1.amazonaws.com",
		true:  "history.s3.eu-central-1.amazonaws.com",
	} {
		s := open(t, Config{URL: "s3://history", Region: "eu-central-1", AccessKey: "key", SecretKey: "secret", AvoidsDualStack: avoids})

		u, err := s.(*S3).client.PresignedGetObject(t.Context(), "history", "object", time.Minute, nil)

		if err != nil || u.Host != want {
			t.Errorf("the URL is %v, %v; want the host %s", u, err, want)
		}
	}
}
