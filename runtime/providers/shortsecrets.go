package providers

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// shortSecrets is a set of secrets with fewer than minLoggedLength bytes. Such a secret is a part of many words, and replacing
// it there would garble a text and give the secret away. So it is only replaced where no letter or digit adjoins it.
type shortSecrets map[string]bool

// add adds a secret, also as it appears in quotes.
func (s shortSecrets) add(secret string) {
	quoted := strconv.Quote(secret)
	s[secret], s[quoted[1:len(quoted)-1]] = true, true
}

// hide returns a text without the secrets, except those that are a part of shown.
func (s shortSecrets) hide(text, shown string) string {
	const maxQuotedBytes = (minLoggedLength - 1) * len(`\x00`)
	if len(s) == 0 {
		return text
	}

	var result strings.Builder
	copied := 0
	for start := range text {
		if before, _ := utf8.DecodeLastRuneInString(text[:start]); start < copied || isOfWord(before) {
			continue
		}

		for end := min(start+maxQuotedBytes, len(text)); end > start; end-- {
			after, _ := utf8.DecodeRuneInString(text[end:])
			if word := text[start:end]; !isOfWord(after) && s[word] && !strings.Contains(shown, word) {
				result.WriteString(text[copied:start] + connectapi.Hidden)
				copied = end
				break
			}
		}
	}
	return result.String() + text[copied:]
}

func isOfWord(r rune) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }

// shortSecretValues returns the short values of secret keys, and the short passwords and salts inside other settings. It leaves
// out what is a secret only in doubt: a line of a longer secret, such as a brace, and the user in a URL without a password.
func (r *Resolved) shortSecretValues(keys *connectapi.ConfigDef) (secrets []string) {
	for _, key := range slices.Sorted(maps.Keys(r.Values)) {
		value := r.Values[key]
		_, salt, _ := strings.Cut(key, saltMarker)
		texts := []string{salt}
		for _, groups := range findSecretParts(value) {
			if part := strings.Join(groups[1:], ""); groups[0] != "://"+part+"@" {
				texts = append(texts, part)
			}
		}
		if hasSecretName(key, keys) && value != "true" && value != "false" {
			texts = append(texts, value)
		}

		for _, text := range texts {
			if text = strings.TrimSpace(text); len(text) < minLoggedLength && text != "" {
				secrets = append(secrets, text)
			}
		}
	}
	return secrets
}
