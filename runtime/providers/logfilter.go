package providers

import (
	"context"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	// minLoggedLength is the length from which a secret is removed wherever it appears. For shorter ones, see shortSecrets.
	minLoggedLength = 6

	// maxEarlierSecrets limits how many secrets of earlier configurations a filter knows. Tasks may still use them.
	maxEarlierSecrets = 256

	// maxLoggedReference limits how much a line can grow by showing references in the place of values.
	maxLoggedReference = 120
)

// embeddedSecret matches a password in a URL, a connection string, a JAAS configuration, JSON or an HTTP header. One of
// its groups is the password.
var embeddedSecret = regexp.MustCompile(`(?i)://[^/:@\s]*:([^/\s]+)@` +
	`|(?:password|pwd|secret|token|(?:api|access|account|private)[_.-]?key)"?\s*[=:]\s*(?:"([^"]+)"|'([^']+)'|([^\s;&,]+))` +
	`|authorization"?\s*[=:]\s*"?(?:\w+ )?([^\s;&,"]+)`)

// EmbeddedSecrets returns the passwords that are part of a configuration value, such as that in a URL.
func EmbeddedSecrets(value string) (secrets []string) {
	if !mayEmbedSecret(value) {
		return nil
	}
	for _, match := range findSubmatches(embeddedSecret, value) {
		secrets = append(secrets, strings.Join(match[1:], ""))
	}
	return secrets
}

// LogFilter removes the secrets of one connector from its log. The zero value is ready, and safe for concurrent use.
type LogFilter struct {
	replacer atomic.Pointer[strings.Replacer] // nil: there are no secrets
	short    atomic.Pointer[shortSecrets]     // is set before the replacer

	mu      sync.Mutex
	secrets []resolvedText // the oldest first
}

// Add registers the secrets of a configuration: its passwords, and the values of its references.
func (f *LogFilter) Add(config *Resolved, keys *connectapi.ConfigDef) {
	added := config.secrets(keys)
	if len(added) == 0 {
		return
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	earlier := slices.DeleteFunc(f.secrets, func(t resolvedText) bool { return slices.Contains(added, t) })
	f.secrets = slices.Concat(newest(earlier), added)

	var pairs []string
	short := shortSecrets{}
	longestFirst := func(a, b resolvedText) int { return len(b.text) - len(a.text) }
	for _, t := range slices.SortedStableFunc(slices.Values(f.secrets), longestFirst) {
		if len(t.text) < minLoggedLength {
			short.add(t.text)
			continue
		}
		if len(t.reference) > maxLoggedReference {
			t.reference = connectapi.Hidden
		}
		quoted := strconv.Quote(t.text)
		pairs = append(pairs, t.text, t.reference, quoted[1:len(quoted)-1], t.reference)
	}
	f.short.Store(&short)
	f.replacer.Store(strings.NewReplacer(pairs...))
}

// newest returns as many of the last secrets as are kept of earlier configurations.
func newest(secrets []resolvedText) []resolvedText {
	const maxBytes = 256 << 10

	secrets = secrets[max(len(secrets)-maxEarlierSecrets, 0):]
	for i, bytes := len(secrets)-1, 0; i >= 0; i-- {
		if bytes += len(secrets[i].text); bytes > maxBytes {
			return secrets[i+1:]
		}
	}
	return secrets
}

func (r *Resolved) secrets(keys *connectapi.ConfigDef) []resolvedText {
	secrets := slices.Concat(r.resolvedTexts, r.secretValues(keys))
	secrets = slices.DeleteFunc(secrets, func(t resolvedText) bool { return len(t.text) < minLoggedLength })
	for _, text := range r.shortSecretValues(keys) {
		secrets = append(secrets, resolvedText{text: text, reference: connectapi.Hidden})
	}
	return secrets
}

// secretValues returns the values of secret keys, the passwords inside other values, and the salts in names of keys.
func (r *Resolved) secretValues(keys *connectapi.ConfigDef) (secrets []resolvedText) {
	for _, key := range slices.Sorted(maps.Keys(r.Values)) {
		value := r.Values[key]
		_, salt, _ := strings.Cut(key, saltMarker)
		texts := append(EmbeddedSecrets(value), salt)
		for _, groups := range findSecretParts(value) {
			texts = append(texts, strings.Join(groups[1:], ""))
		}
		if isWebhookURL(key, keys) {
			texts = append(texts, pathSecrets(value)...)
		}
		if hasSecretName(key, keys) {
			texts = append(texts, strings.Split(value, "\n")...) // a plugin's output arrives line by line
		}

		for _, text := range texts {
			if text = strings.TrimSpace(text); len(text) >= minLoggedLength && !hasOnlyReferences(text) {
				secrets = append(secrets, resolvedText{text: text, reference: connectapi.Hidden})
			}
		}
	}
	return secrets
}

// Hide returns a text without the secrets.
func (f *LogFilter) Hide(text string) string {
	if replacer := f.replacer.Load(); replacer != nil {
		return f.short.Load().hide(replacer.Replace(text), "")
	}
	return text
}

// Logger returns a logger that writes to log, without the secrets.
func (f *LogFilter) Logger(log *slog.Logger) *slog.Logger {
	return slog.New(filteredHandler{log.Handler(), f})
}

type filteredHandler struct {
	slog.Handler
	filter *LogFilter
}

func (h filteredHandler) Handle(ctx context.Context, record slog.Record) error {
	filtered := slog.NewRecord(record.Time, record.Level, h.filter.Hide(record.Message), record.PC)
	for a := range record.Attrs {
		filtered.AddAttrs(h.hide(a))
	}
	return h.Handler.Handle(ctx, filtered)
}

func (h filteredHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	filtered := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		filtered[i] = h.hide(a)
	}
	return filteredHandler{h.Handler.WithAttrs(filtered), h.filter}
}

func (h filteredHandler) WithGroup(name string) slog.Handler {
	return filteredHandler{h.Handler.WithGroup(name), h.filter}
}

// hide turns a value that contains a secret into text without it. Other values keep their types.
func (h filteredHandler) hide(a slog.Attr) slog.Attr {
	text := a.Value.Resolve().String()
	if hidden := h.filter.Hide(text); hidden != text {
		a.Value = slog.StringValue(hidden)
	}
	return a
}
