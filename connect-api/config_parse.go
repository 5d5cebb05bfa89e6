package connectapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// ConfigProblem is an error in the value of a configuration key. Its texts are those of Kafka.
type ConfigProblem struct {
	Key     string
	Missing bool   // a required key has no value
	Value   string // as it was given; hidden if it is a secret
	Reason  string

	name string // of the key in a pipeline; may be empty
}

func (p *ConfigProblem) Error() string {
	if p.Missing {
		return fmt.Sprintf("Missing required configuration %q which has no default value.", p.Key)
	}
	return fmt.Sprintf("Invalid value %s for %s: %s", p.Value, cmp.Or(p.name, "configuration "+p.Key), p.Reason)
}

// problem returns the error for a value of the key.
func (k *ConfigKey) problem(value, reason string) error {
	if k.Type == PasswordConfig {
		value = Hidden
	}
	return &ConfigProblem{Key: k.Name, Value: value, Reason: reason}
}

// Parse returns a value in the Go type for the type of the key, or an error if the key does not allow it.
func (k *ConfigKey) Parse(text string) (any, error) {
	value, err := k.convert(TrimValue(text))
	if err != nil {
		return nil, err
	}
	return value, k.check(value, text)
}

var listSeparator = regexp.MustCompile(`\s*,\s*`)

// convert parses a text as a value of the key's type.
func (k *ConfigKey) convert(text string) (any, error) {
	notANumber := "Not a number of type " + k.Type.String()
	switch k.Type {
	case BooleanConfig:
		switch strings.ToLower(text) {
		case "true":
			return true, nil
		case "false":
			return false, nil
		}
		return nil, k.problem(text, "Expected value to be either true or false")

	case ShortConfig:
		n, err := strconv.ParseInt(text, 10, 16)
		if err != nil {
			return nil, k.problem(text, notANumber)
		}
		return int16(n), nil

	case IntConfig:
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return nil, k.problem(text, notANumber)
		}
		return int32(n), nil

	case LongConfig:
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, k.problem(text, notANumber)
		}
		return n, nil

	case DoubleConfig:
		f, err := strconv.ParseFloat(text, 64)
		if err != nil {
			return nil, k.problem(text, notANumber)
		}
		return f, nil

	case ListConfig:
		if text == "" {
			return []string{}, nil
		}
		elements := listSeparator.Split(text, -1)
		for i, element := range elements {
			elements[i] = k.allowedSpelling(element)
		}
		return elements, nil

	case PasswordConfig:
		return Password(text), nil
	}
	return k.allowedSpelling(text), nil
}

// allowedSpelling returns the value of OneOf that differs from a text only in case, or else the text.
func (k *ConfigKey) allowedSpelling(text string) string {
	i := slices.IndexFunc(k.OneOf, func(allowed string) bool { return strings.EqualFold(allowed, text) })
	if i < 0 || slices.Contains(k.OneOf, text) {
		return text
	}
	return k.OneOf[i]
}

// check returns an error if the key does not allow a value. text is the value as it was given.
func (k *ConfigKey) check(value any, text string) error {
	if n, isNumber := toNumber(value); isNumber {
		if k.Min != nil && n < *k.Min {
			return k.problem(text, "Value must be at least "+formatLimit(*k.Min))
		}
		if k.Max != nil && n > *k.Max {
			return k.problem(text, "Value must be no more than "+formatLimit(*k.Max))
		}
	}

	if len(k.OneOf) > 0 {
		var given []string
		switch v := value.(type) {
		case string:
			given = []string{v}
		case []string:
			given = v
		}
		for _, v := range given {
			if !slices.Contains(k.OneOf, v) {
				return k.problem(v, "String must be one of: "+strings.Join(k.OneOf, ", "))
			}
		}
	}

	for _, validate := range k.Validators {
		if err := validate(value); err != nil {
			if _, ok := errors.AsType[*ConfigProblem](err); ok {
				return err
			}
			return k.problem(text, err.Error())
		}
	}
	return nil
}

func toNumber(value any) (float64, bool) {
	if n, ok := toInt(value); ok {
		return float64(n), true
	}
	return toFloat(value)
}

func formatLimit(f float64) string {
	return strconv.FormatFloat(f, 'f', -1, 64)
}

// textIn returns the text that a configuration has for the key, under its name or else under its old name.
func (k *ConfigKey) textIn(values map[string]string) (text string, isGiven bool) {
	text, isGiven = values[k.Name]
	if !isGiven && k.OldName != "" {
		text, isGiven = values[k.OldName]
	}
	return text, isGiven
}

// withCurrentNames returns a copy of a configuration in which the values of old names are also under the current ones.
func (d *ConfigDef) withCurrentNames(values map[string]string) map[string]string {
	values = maps.Clone(values)
	for i := range d.keys {
		if text, isGiven := d.keys[i].textIn(values); isGiven {
			values[d.keys[i].Name] = text
		}
	}
	return values
}

// valueIn returns the parsed value that the key has in a configuration, or its default.
func (k *ConfigKey) valueIn(values map[string]string) (any, error) {
	text, isGiven := k.textIn(values)
	switch {
	case isGiven:
	case k.Required:
		return nil, &ConfigProblem{Key: k.Name, Missing: true}
	case k.Default == nil:
		return nil, nil
	default:
		text = *k.Default
	}
	return k.Parse(text)
}

// Parse returns the parsed values of all defined keys. A value is nil if the key is not in the configuration
// and its default is null. If several values are wrong, the error joins all of them.
func (d *ConfigDef) Parse(values map[string]string) (map[string]any, error) {
	parsed := make(map[string]any, len(d.keys))
	var problems []error
	for i := range d.keys {
		key := &d.keys[i]
		value, err := key.valueIn(values)
		if err != nil {
			problems = append(problems, err)
			continue
		}
		parsed[key.Name] = value
	}
	return parsed, errors.Join(problems...)
}

// FormatConfig returns a parsed value as text, like Kafka's ConfigDef.convertToString. Secrets are hidden.
func FormatConfig(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case string:
		return v
	case []string:
		return strings.Join(v, ",")
	case float64:
		return string(AppendFloatText(nil, v, 64))
	}
	return fmt.Sprint(value)
}

// TrimValue removes what Kafka Connect removes from both ends of a value: blanks and control characters up to U+0020, but no
// other spaces of Unicode.
func TrimValue(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return r <= ' ' })
}
