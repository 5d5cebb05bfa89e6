package providers

import (
	"regexp"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Slack, Discord, Zapier and others put the secret of a webhook into the path of its URL, and nothing tells such a path from
// a harmless one. So each path of a webhook is a secret. The rest of the URL is shown, unless it has a secret too.

// WebhookKeys stands for the keys of a plugin if settings are those of a webhook, whose address is in the key url.
var WebhookKeys = &connectapi.ConfigDef{}

func isWebhookURL(key string, keys *connectapi.ConfigDef) bool {
	return key == "http.url" || key == "http.api.url" || key == "url" && keys == WebhookKeys
}

// urlPath matches any text as a URL, up to the end of its path. The group is the path without its first slash. The scheme may be
// missing, since a reference can stand for it.
var urlPath = regexp.MustCompile(`^(?:[^/?]*://)?[^/?]*/?([^?]*)`)

// findPath returns where the path of a URL begins and ends.
func findPath(url string) (start, end int) {
	withoutReferences := shownReference.ReplaceAllStringFunc(url, func(r string) string { return strings.Repeat("0", len(r)) })
	at := urlPath.FindStringSubmatchIndex(withoutReferences)
	return at[2], at[3]
}

// ReplaceWebhookPath returns the URL of a webhook with its path replaced, unless that consists of references to providers.
func ReplaceWebhookPath(url string, replace func(path string) string) string {
	start, end := findPath(url)
	path := url[start:end]
	if strings.Trim(shownReference.ReplaceAllString(path, ""), "/") == "" && !sealedReference.MatchString(path) {
		return url
	}
	return url[:start] + replace(path) + url[end:]
}

// pathSecrets returns the texts that would give away the path of a webhook: the whole of it, and each segment that is long enough
// for a token. A server may repeat only that in an error.
func pathSecrets(url string) []string {
	const minTokenBytes = 16

	start, end := findPath(url)
	if strings.Trim(url[start:end], "/") == "" {
		return nil
	}

	texts := []string{url[start-1 : end]}
	for segment := range strings.SplitSeq(url[start:end], "/") {
		if len(segment) >= minTokenBytes {
			texts = append(texts, segment)
		}
	}
	return texts
}
