package providers

import (
	"maps"
	"strings"
	"testing"
)

func TestThePathOfAWebhookIsHiddenAndSealed(t *testing.T) {
	const token = "s3cr3tT0kenXyZ0123456789"
	ring, err := ParseKeyring("test", strings.Repeat("A", 43)+"=")
	if err != nil {
		t.Fatal(err)
	}

	for url, want := range map[string]string{
		"https://example.com/services/T0/" + token:         "https://example.com/[hidden]",
		"https://example.com:8443/" + token + "?v=1":       "https://example.com:8443/[hidden]?v=1",
		"https://example.com/${env:TEAM}/" + token:         "https://example.com/[hidden]",
		"https://u:${file:/a/b:c}@example.com/" + token:    "https://u:${file:/a/b:c}@example.com/[hidden]",
		"${env:BASE}/" + token:                             "${env:BASE}/[hidden]",
		"https://u:password@example.com/" + token + "?v=1": "[hidden]",
	} {
		for _, key := range []string{"http.url", "http.api.url", "url"} {
			given := map[string]string{key: url}
			sealed := ring.Seal("c", given, WebhookKeys)

			if strings.Contains(sealed[key], token) || !HasLiteralSecrets(given, WebhookKeys) || HasLiteralSecrets(sealed, WebhookKeys) {
				t.Errorf("%s is stored as %s", url, sealed[key])
			}
			if opened, err := ring.Unseal("c", ring.Seal("c", sealed, WebhookKeys)); err != nil || opened[key] != url {
				t.Errorf("%s is opened as %s, %v", url, opened[key], err)
			}
			for _, stored := range []map[string]string{given, sealed} {
				shown := Mask(stored, WebhookKeys)
				if kept, _, err := Unmask(shown, stored, WebhookKeys); shown[key] != want || err != nil || !maps.Equal(kept, stored) {
					t.Errorf("%s is shown as %s, which stands for %v, %v", stored[key], shown[key], kept, err)
				}
			}
			if text := LiteralSecrets(given, WebhookKeys).Hide("the token " + token + " has expired"); strings.Contains(text, token) {
				t.Errorf("with %s an error is %q", url, text)
			}
		}
	}
}

func TestURLsWithoutASecretPathAreShown(t *testing.T) {
	config := map[string]string{"url": "https://example.com/orders"} // of no webhook
	for _, config["http.url"] = range []string{
		"https://example.com", "https://example.com/", "https://example.com?a=b/c", "https://example.com/${env:A}/${env:B}", "${file:/a/b:c}",
	} {
		if shown := Mask(config, nil); !maps.Equal(shown, config) || HasLiteralSecrets(config, nil) {
			t.Errorf("%v is shown as %v, or is sealed", config, shown)
		}
	}
}

func TestAHiddenPathIsNotKeptForAnotherHost(t *testing.T) {
	stored := map[string]string{"http.url": "https://example.com/secret"}

	if kept, _, err := Unmask(map[string]string{"http.url": "https://example.org/[hidden]"}, stored, nil); err == nil {
		t.Errorf("got %v", kept)
	}
}
