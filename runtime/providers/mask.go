package providers

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

var (
	// secretName matches the names of keys that hold secrets, and publicName those among them that only say something
	// about a secret.
	secretName = regexp.MustCompile(`(?i)pas+wo?r?d|pas+wrod|pas+wort|[._-](?:pass|pwd)$|passphrase|` +
		`secret|token|credential|jaas|private|authorization|user\.info|^alerts\.webhook$|(?:api|access|account|keystore)[._-]?key`)
	publicName = regexp.MustCompile(`(?i)\.(?:type|location|file|ms|credentials\.source|endpoint\.url|credentials\.client\.id)$`)

	// aliasPrefix matches the part of a key that the user has chosen, such as transforms.maskPassword.
	aliasPrefix = regexp.MustCompile(`^(?:transforms|predicates|topic\.creation)\.[^.]+`)

	// These match the user info of a URL, and a parameter such as password=x. One of their groups is the secret. As one
	// pattern they would take quadratic time: for each parameter, the search for an @ would go to the end of the text.
	userInfo        = regexp.MustCompile(`://(?:[^/:@\s]*:([^@\s]+)|([^/:@\s]+))@`)
	secretParameter = regexp.MustCompile(`(?i)(?:password|passwd|pwd|secret|token|\bsig|signature|(?:api|access|account|private)[_.-]?key)` +
		`(?:\s*=|"\s*:)\s*["']?([^\s;&,"']+)` +
		`|authorization"?\s*[=:]\s*"?(?:\w+ )?([^\s;&,"]+)`)

	// These match the places in which a password may have any punctuation: the query of a URL, quotes, the lists and braces
	// of SQL Server, and the URLs of Oracle. They are apart for the same reason.
	queryPassword  = regexp.MustCompile(`(?i)[?&][\w.]*password=([^&\s]+)`)
	listedPassword = regexp.MustCompile(`(?i)(?:^|;)\s*\w*(?:password|pwd)\s*=\s*([^;]+)`)
	quotedPassword = regexp.MustCompile(`(?i)password\s*=\s*(?:"([^"]+)"|'([^']+)')`)
	bracedPassword = regexp.MustCompile(`(?i)password\s*=\s*\{([^}]+)\}`)
	oraclePassword = regexp.MustCompile(`(?i)jdbc:oracle:\w+:[^/@\s]*/(?:"([^"]+)"|([^@]+))@`)

	// shownReference is narrower than reference, so that few passwords are mistaken for one.
	shownReference = regexp.MustCompile(`\$\{[\w.-]+:[^}]*\}`)
)

// saltMarker precedes the salt in the name of a key such as column.mask.hash.SHA-256.with.salt.abc.
const saltMarker = ".with.salt."

// hasSecretName reports whether a key is meant for a secret. keys are those of the plugin, and may be nil.
func hasSecretName(key string, keys *connectapi.ConfigDef) bool {
	if keys != nil {
		if k, isDefined := keys.Key(key); isDefined && (k.Type != connectapi.StringConfig || len(k.OneOf) > 0) {
			return k.Type == connectapi.PasswordConfig
		}
	}

	key, _, _ = strings.Cut(aliasPrefix.ReplaceAllString(key, ""), saltMarker)
	return secretName.MatchString(key) && !publicName.MatchString(key)
}

// findSecretParts returns the submatches of all secrets that are a part of a value.
func findSecretParts(value string) [][]string {
	parts := findSecretParameters(value)
	if !mayEmbedSecret(value) {
		return parts
	}

	for _, pattern := range []*regexp.Regexp{
		userInfo, secretParameter, queryPassword, listedPassword, quotedPassword, bracedPassword, oraclePassword,
	} {
		parts = append(parts, findSubmatches(pattern, value)...)
	}
	return parts
}

// placeholder stands for a reference while a value is searched for secrets.
const placeholder = "\x00"

// isSecret reports whether the text of a value, apart from its references, must not be shown.
func isSecret(key, value string, keys *connectapi.ConfigDef) bool {
	parts := findSecretParts(shownReference.ReplaceAllString(value, placeholder))
	for _, groups := range parts {
		if strings.Trim(strings.Join(groups[1:], ""), placeholder) != "" {
			return true
		}
	}

	hasOnlyReferencedParts := len(parts) > 0 // such as a login module with password="${env:X}"
	isSwitch := value == "true" || value == "false"
	return !hasOnlyReferencedParts && !isSwitch && hasSecretName(key, keys)
}

// replaceLiterals replaces each stretch of a value that is not a reference. p has the configured providers, and may be nil.
//
// A random password can contain something like ${a:b}, which the connector gets as text. So amid other text, that form only
// counts as a reference if its provider is configured, or has one of the usual names.
func (p *Providers) replaceLiterals(value string, replace func(literal string) string) string {
	if hasOnlyReferences(value) {
		return value
	}

	spans := slices.DeleteFunc(shownReference.FindAllStringIndex(value, -1), func(span []int) bool {
		name, _, _ := strings.Cut(value[span[0]+len("${"):], ":")
		_, isUsual := usualProviders[name]
		return !isUsual && name != sealedProvider && !p.has(name)
	})

	var result strings.Builder
	start := 0
	for _, span := range append(spans, []int{len(value), len(value)}) {
		if literal := value[start:span[0]]; literal != "" {
			result.WriteString(replace(literal))
		}
		result.WriteString(value[span[0]:span[1]])
		start = span[1]
	}
	return result.String()
}

func hasOnlyReferences(value string) bool { return shownReference.ReplaceAllString(value, "") == "" }

func hide(string) string { return connectapi.Hidden }

// Mask returns a configuration as people may see it: with [hidden] in place of secrets, sealed or not, and with its
// references. keys are those of the plugin, and may be nil.
func Mask(cfg map[string]string, keys *connectapi.ConfigDef) map[string]string {
	masked := make(map[string]string, len(cfg))
	for key, shownKey := range MaskedNames(cfg) {
		masked[shownKey] = maskValue(key, cfg[key], keys)
	}
	return masked
}

func maskValue(key, value string, keys *connectapi.ConfigDef) string {
	if isWebhookURL(key, keys) {
		value = ReplaceWebhookPath(value, hide)
	}
	if !isSecret(key, value, keys) && !sealedReference.MatchString(value) {
		return value
	}

	// The command line masks too, and knows no providers. Both sides must show the same.
	return new(Providers).replaceLiterals(sealedReference.ReplaceAllLiteralString(value, connectapi.Hidden), hide)
}

// MaskTask is Mask for the configuration of a task, in which a plugin may have put secrets of its connector anywhere.
func MaskTask(task, connector map[string]string, keys *connectapi.ConfigDef) map[string]string {
	secrets := LiteralSecrets(connector, keys)
	masked := Mask(task, keys)
	for key, value := range masked {
		if value != connector[key] {
			masked[key] = secrets.Hide(value)
		}
	}
	return masked
}

// MaskedNames returns the name under which each key is shown. It differs for keys that end in a salt. If several of
// those would get the same name, they are numbered in the order of their values.
func MaskedNames(cfg map[string]string) map[string]string {
	byValue := func(a, b string) int { return cmp.Or(cmp.Compare(cfg[a], cfg[b]), cmp.Compare(a, b)) }

	names, counts := make(map[string]string, len(cfg)), map[string]int{}
	for _, key := range slices.SortedFunc(maps.Keys(cfg), byValue) {
		names[key] = key
		if prefix, _, hasSalt := strings.Cut(key, saltMarker); hasSalt {
			names[key] = prefix + saltMarker + connectapi.Hidden
			if counts[prefix]++; counts[prefix] > 1 {
				names[key] += strconv.Itoa(counts[prefix])
			}
		}
	}
	return names
}

var saltInText = regexp.MustCompile(regexp.QuoteMeta(saltMarker) + `\S+`)

// HideSalts removes the salts from the names of keys in a text.
func HideSalts(text string) string {
	return saltInText.ReplaceAllLiteralString(text, saltMarker+connectapi.Hidden)
}

// IsOwnText reports whether [hidden] in a key is the user's own text and no mask, as in the replacement of MaskField.
func IsOwnText(key string) bool {
	return strings.HasPrefix(key, "transforms.") && strings.HasSuffix(key, ".replacement")
}

// Unmask returns a configuration that a user has sent, with the stored secrets in place of its masks. It reports whether
// it has kept any. stored is nil for a new connector.
func Unmask(given, stored map[string]string, keys *connectapi.ConfigDef) (_ map[string]string, hasKept bool, err error) {
	storedNames := map[string]string{}
	for key, shownKey := range MaskedNames(stored) {
		storedNames[shownKey] = key
	}

	unmasked := make(map[string]string, len(given))
	for _, givenKey := range slices.Sorted(maps.Keys(given)) {
		key, value := givenKey, given[givenKey]
		if strings.Contains(key+value, "${"+sealedProvider+":") {
			return nil, false, fmt.Errorf("configuration %s: only a worker may seal a secret: send the secret itself",
				HideSalts(key))
		}

		if strings.Contains(key, connectapi.Hidden) {
			if key = storedNames[key]; key == "" {
				return nil, false, fmt.Errorf("configuration %s: no salt is stored for this setting: send the salt itself", givenKey)
			}
			hasKept = true
		}

		storedValue, isStored := stored[key]
		shown := maskValue(key, storedValue, keys)
		isOwnText := IsOwnText(key) && shown == storedValue
		if strings.Contains(value, connectapi.Hidden) && !isOwnText {
			if !isStored || value != connectapi.Hidden && value != shown {
				return nil, false, fmt.Errorf("configuration %s: %s stands for a stored secret, and none is stored "+
					"for this value: send the secret itself", HideSalts(key), connectapi.Hidden)
			}
			value, hasKept = storedValue, true
		}
		unmasked[key] = value
	}
	return unmasked, hasKept, nil
}
