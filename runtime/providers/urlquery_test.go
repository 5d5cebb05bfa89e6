package providers

import (
	"strings"
	"testing"
)

func TestSecretsInTheQueryOfAURLAreHidden(t *testing.T) {
	const secret = "0123456789abcdef"
	for _, name := range []string{"key", "a=1&KEY", "pass", "code", "token_id", "X-Amz-Credential", "subscription-key"} {
		config := map[string]string{"http.url": "https://example.com/?" + name + "=" + secret + "&b=2"}

		shown := Mask(config, nil)["http.url"] + LiteralSecrets(config, nil).Hide("the server refuses "+secret)

		if strings.Contains(shown, secret) || !HasLiteralSecrets(config, nil) {
			t.Errorf("the parameter %s is shown, or is not sealed: %s", name, shown)
		}
	}
}

func TestOtherQueriesAreShown(t *testing.T) {
	for _, query := range []string{"key=${key}", "key=${env:KEY}&a=1", "key=", "code=DE", "sortkey=id", "private=true"} {
		url := "https://example.com/?" + query
		if shown := Mask(map[string]string{"http.url": url}, nil)["http.url"]; shown != url {
			t.Errorf("%s is shown as %s", url, shown)
		}
	}
}

func TestAReferenceInTheQueryDoesNotRevealASecretURL(t *testing.T) {
	masked := Mask(map[string]string{"alerts.webhook": "https://example.com/hunter2?key=${env:KEY}"}, nil)
	if strings.Contains(masked["alerts.webhook"], "hunter2") {
		t.Errorf("the settings are shown as %q", masked)
	}
}
