package providers

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Shorter values than these are not taken for secrets, since they would be found in too many texts.
const (
	minHiddenLength   = 3 // in texts that people see
	minRestoredLength = 6 // in configurations that a plugin has derived
)

// Resolved is a configuration with the values that its references stand for.
type Resolved struct {
	Values map[string]string

	raw            map[string]string
	isFromProvider bool
	hasReference   map[string]bool // by key
	resolvedTexts  []resolvedText  // the longest first, since one may contain another
	literalTexts   []resolvedText  // secrets that are in the configuration itself, sealed or not; the longest first
	shortSecrets   shortSecrets
}

// resolvedText is a value that must not be seen, and the reference to show in its place.
type resolvedText struct {
	text      string
	reference string
}

// noteValue notes the value of a reference, also without the blanks around it.
func (r *Resolved) noteValue(key, reference, value string) {
	if r.hasReference == nil {
		r.hasReference = map[string]bool{}
	}
	r.hasReference[key] = true
	if reference == connectapi.Hidden {
		return // it was sealed; noteLiterals finds it
	}
	r.isFromProvider = true

	for _, text := range []string{value, strings.TrimSpace(value)} {
		t := resolvedText{text: text, reference: reference}
		if len(text) >= minHiddenLength && !slices.Contains(r.resolvedTexts, t) {
			r.resolvedTexts = append(r.resolvedTexts, t)
		}
	}
	slices.SortStableFunc(r.resolvedTexts, func(a, b resolvedText) int { return len(b.text) - len(a.text) })
}

// noteLiterals notes the secrets that are not from a provider. keys are those of the plugin, and may be nil.
func (r *Resolved) noteLiterals(keys *connectapi.ConfigDef) {
	r.shortSecrets = shortSecrets{}
	for _, text := range r.shortSecretValues(keys) {
		r.shortSecrets.add(text)
	}

	r.literalTexts = r.secretValues(keys)
	slices.SortStableFunc(r.literalTexts, func(a, b resolvedText) int { return len(b.text) - len(a.text) })
}

// LiteralSecrets returns a configuration whose references are not resolved, for hiding its other secrets in texts.
func LiteralSecrets(cfg map[string]string, keys *connectapi.ConfigDef) *Resolved {
	r := &Resolved{raw: cfg, Values: cfg}
	r.noteLiterals(keys)
	return r
}

// Count returns how many texts are hidden.
func (r *Resolved) Count() int { return len(r.resolvedTexts) + len(r.literalTexts) }

// HasReferences reports whether a value has come from a provider. Sealed secrets do not count, since they never change.
func (r *Resolved) HasReferences() bool { return r.isFromProvider }

// Raw returns the value of a key as the user wrote it, and whether that holds a reference.
func (r *Resolved) Raw(key string) (value string, hasReference bool) {
	return r.raw[key], r.hasReference[key]
}

// Hide replaces values in a text that people see by their references, and other secrets by [hidden].
func (r *Resolved) Hide(text string) string { return r.HideBeside("", text) }

// HideBeside is Hide for a text about a value that is shown anyway. It leaves what is part of that value, or else a user could
// write guesses into it and see which one is hidden.
func (r *Resolved) HideBeside(shown, text string) string {
	return r.shortSecrets.hide(r.hideLongBeside(shown, text), shown)
}

// HideLong is Hide for names and statements, which programs use. It leaves short secrets: a password such as shop is in the
// name shop.orders only by chance.
func (r *Resolved) HideLong(text string) string { return r.hideLongBeside("", text) }

func (r *Resolved) hideLongBeside(shown, text string) string {
	hasEscapes := strings.Contains(text, `\`)

	var found []resolvedText
	for _, secrets := range [][]resolvedText{r.resolvedTexts, r.literalTexts} {
		for _, t := range secrets {
			quoted := t.text
			if hasEscapes {
				quoted = strconv.Quote(t.text)
				quoted = quoted[1 : len(quoted)-1]
			}

			isInText := strings.Contains(text, t.text) || hasEscapes && strings.Contains(text, quoted)
			if isInText && !strings.Contains(shown, t.text) {
				found = append(found, t, resolvedText{quoted, t.reference})
			}
		}
	}

	const maxGrowth = 16 << 10 // a user can choose a short value, a long reference, and a text that repeats the value
	growth := 0
	for i, t := range found {
		if growth += strings.Count(text, t.text) * len(t.reference); growth > maxGrowth {
			found[i].reference = connectapi.Hidden
		}
	}
	return replaceTexts(text, found, minHiddenLength)
}

// replaceTexts replaces in one pass, the longest first. A reference may contain another secret, so several passes could
// multiply the text again and again.
func replaceTexts(text string, texts []resolvedText, minLength int) string {
	texts = slices.DeleteFunc(slices.Clone(texts), func(t resolvedText) bool {
		return len(t.text) < minLength || !strings.Contains(text, t.text)
	})
	slices.SortStableFunc(texts, func(a, b resolvedText) int { return len(b.text) - len(a.text) })

	var pairs []string
	for _, t := range texts {
		pairs = append(pairs, t.text, t.reference)
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// hiddenError is an error whose text holds references in place of values.
type hiddenError struct {
	error
	text string
}

func (e *hiddenError) Error() string { return e.text }
func (e *hiddenError) Unwrap() error { return e.error }

// HideInError returns err with references in place of values. It still wraps what err wraps.
func (r *Resolved) HideInError(err error) error {
	if err == nil {
		return nil
	}
	if text := r.Hide(err.Error()); text != err.Error() {
		return &hiddenError{error: err, text: text}
	}
	return err
}

// Restore puts references back into configurations that a plugin has derived from this one, so that they can be stored.
// Resolving them gives what the plugin made.
func (r *Resolved) Restore(derived []map[string]string) []map[string]string {
	if len(r.hasReference) == 0 {
		return derived
	}

	restored := make([]map[string]string, len(derived))
	for i, cfg := range derived {
		restored[i] = maps.Clone(cfg)
		for key, value := range cfg {
			isUnchanged := r.hasReference[key] && value == r.Values[key]
			if isUnchanged {
				restored[i][key] = r.raw[key]
			} else if value != r.raw[key] { // what the user wrote is no secret, even if it equals one
				restored[i][key] = replaceTexts(value, r.resolvedTexts, minRestoredLength)
			}
		}
	}
	return restored
}
