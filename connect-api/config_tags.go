package connectapi

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// ConfigOf returns the definition of a configuration that is a struct. Each field with a `connect` tag is a key:
//
//	type Config struct {
//		File      string `connect:"file,required,format=path" doc:"File to read, line by line."`
//		BatchSize int32  `connect:"batch.size,default=2000,min=1" doc:"Most lines that are read at once."`
//	}
//
// The tag begins with the name of the key. These options can follow, separated by commas:
//
//	required             there is no default
//	default=VALUE        a default that has commas is put into a tag of its own: `default:"a,b"`
//	min=N max=N          limits of a number
//	one_of=A|B           the only allowed values; in another case they are decoded as written here
//	suggest=A|B          values that forms offer
//	secret               the value of a string is a password; fields of type Password always are
//	internal             set by Tasks, not by users
//	selects              see ConfigKey.SelectsData
//	affects=EFFECT       connection, rows, columns, values, keys or topics; see [Effect]
//	old_name=NAME        see ConfigKey.OldName
//	class                the value of a string is the name of a class
//	importance=high      or medium, low; the default is high for required keys, and else medium
//	group=NAME order=N width=short display=NAME dependents=A|B format=FORMAT example=VALUE
//	                     for forms, see ConfigKey
//
// The type of the field decides the type of the values: string is STRING, bool BOOLEAN, int16 SHORT, int32
// INT, int and int64 LONG, float64 DOUBLE, []string LIST, [Password] PASSWORD, and [time.Duration] a LONG of
// milliseconds. Fields of embedded structs count, too. Fields without a tag are ignored, but see [RawConfig].
func ConfigOf[Config any]() (*ConfigDef, error) {
	def := &ConfigDef{}
	err := visitConfigFields(reflect.TypeFor[Config](), nil, func(f reflect.StructField, _ []int, tag string) error {
		key, err := keyOfField(f, tag)
		if err != nil {
			return err
		}
		return def.Define(key)
	})
	return def, err
}

// RawConfig can be embedded in a configuration struct. It then gets all keys as the user wrote them. That is for keys
// whose names are not fixed, such as column.mask.with.12.chars; declare those in [Info.OtherKeys]. A key that is
// set by its old name is there under both names.
type RawConfig struct {
	Raw map[string]string
}

func (c *RawConfig) setRaw(values map[string]string) {
	c.Raw = values
}

var (
	durationType = reflect.TypeFor[time.Duration]()
	passwordType = reflect.TypeFor[Password]()
)

// visitConfigFields calls visit for every field of a struct that has a `connect` tag, including those of
// embedded structs. parent is the index of the struct itself, for reflect.Value.FieldByIndex.
func visitConfigFields(
	t reflect.Type, parent []int, visit func(f reflect.StructField, index []int, tag string) error,
) error {
	if t.Kind() != reflect.Struct {
		return fmt.Errorf("a configuration must be a struct, not %s", t)
	}
	for i := range t.NumField() {
		f := t.Field(i)
		index := append(append([]int{}, parent...), i)
		tag, hasTag := f.Tag.Lookup("connect")

		var err error
		switch {
		case hasTag && !f.IsExported():
			err = fmt.Errorf("field %s.%s has a connect tag but is not exported", t, f.Name)
		case hasTag:
			err = visit(f, index, tag)
		case f.Anonymous && f.Type.Kind() == reflect.Struct:
			err = visitConfigFields(f.Type, index, visit)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// keyOfField returns the key that a field defines.
func keyOfField(f reflect.StructField, tag string) (ConfigKey, error) {
	name, options, _ := strings.Cut(tag, ",")
	key := ConfigKey{Name: name, Doc: f.Tag.Get("doc"), Importance: Medium}
	var err error
	if key.Type, err = configTypeOf(f.Type); err != nil {
		return key, fmt.Errorf("configuration field %s: %w", f.Name, err)
	}
	if value, ok := f.Tag.Lookup("default"); ok {
		key.Default = &value
	}

	hasImportance := false
	for option := range strings.SplitSeq(options, ",") {
		if option == "" {
			continue
		}
		optionName, value, _ := strings.Cut(option, "=")
		if err := key.setOption(optionName, value); err != nil {
			return key, fmt.Errorf("configuration field %s: tag option %q: %w", f.Name, option, err)
		}
		isForStrings := optionName == "secret" || optionName == "class"
		if isForStrings && f.Type.Kind() != reflect.String {
			return key, fmt.Errorf("configuration field %s: tag option %q is for strings, not for %s", f.Name, option, f.Type)
		}
		hasImportance = hasImportance || optionName == "importance"
	}
	if key.Required && !hasImportance {
		key.Importance = High
	}
	return key, nil
}

// configTypeOf returns the type of the values for a field.
func configTypeOf(t reflect.Type) (ConfigType, error) {
	switch t {
	case durationType:
		return LongConfig, nil
	case passwordType:
		return PasswordConfig, nil
	}

	switch t.Kind() {
	case reflect.String:
		return StringConfig, nil
	case reflect.Bool:
		return BooleanConfig, nil
	case reflect.Int16:
		return ShortConfig, nil
	case reflect.Int32:
		return IntConfig, nil
	case reflect.Int, reflect.Int64:
		return LongConfig, nil
	case reflect.Float64:
		return DoubleConfig, nil
	case reflect.Slice:
		if t.Elem() == reflect.TypeFor[string]() {
			return ListConfig, nil
		}
	}
	return 0, fmt.Errorf("%s is no type of a configuration value", t)
}

// setOption applies one option of a tag.
func (k *ConfigKey) setOption(name, value string) error {
	var err error
	switch name {
	case "required":
		k.Required = true
	case "default":
		k.Default = &value
	case "min":
		k.Min, err = parseLimit(value)
	case "max":
		k.Max, err = parseLimit(value)
	case "one_of":
		k.OneOf = strings.Split(value, "|")
	case "suggest":
		k.Suggested = strings.Split(value, "|")
	case "internal":
		k.Internal = true
	case "selects":
		k.SelectsData = true
	case "old_name":
		k.OldName = value
	case "affects":
		k.Affects, err = parseName(value, map[string]Effect{
			"connection": AffectsConnection,
			"rows":       AffectsRows,
			"columns":    AffectsColumns,
			"values":     AffectsValues,
			"keys":       AffectsKeys,
			"topics":     AffectsTopics,
			"creation":   AffectsCreation,
		})

	case "secret":
		k.Type = PasswordConfig
	case "class":
		k.Type = ClassConfig

	case "importance":
		k.Importance, err = parseName(value, map[string]Importance{"high": High, "medium": Medium, "low": Low})
	case "width":
		k.Width, err = parseName(value, map[string]Width{
			"none":   NoWidth,
			"short":  ShortWidth,
			"medium": MediumWidth,
			"long":   LongWidth,
		})
	case "group":
		k.Group = value
	case "order":
		k.Order, err = strconv.Atoi(value)
	case "display":
		k.Display = value
	case "dependents":
		k.Dependents = strings.Split(value, "|")
	case "format":
		k.Format = value
	case "example":
		k.Example = value

	default:
		err = fmt.Errorf("no such option")
	}
	return err
}

func parseLimit(text string) (*float64, error) {
	limit, err := strconv.ParseFloat(text, 64)
	return &limit, err
}

func parseName[T any](name string, values map[string]T) (T, error) {
	value, ok := values[name]
	if !ok {
		return value, fmt.Errorf("no such value")
	}
	return value, nil
}

// DecodeConfig returns a configuration as a struct. d must be the definition that [ConfigOf] has made for the
// struct. A field whose value is null stays zero. If several values are wrong, the error joins all of them.
func DecodeConfig[Config any](d *ConfigDef, values map[string]string) (Config, error) {
	var cfg Config
	parsed, err := d.Parse(values)
	if err != nil {
		return cfg, err
	}

	if raw, ok := any(&cfg).(interface{ setRaw(map[string]string) }); ok {
		raw.setRaw(d.withCurrentNames(values))
	}

	target := reflect.ValueOf(&cfg).Elem()
	err = visitConfigFields(target.Type(), nil, func(_ reflect.StructField, index []int, tag string) error {
		name, _, _ := strings.Cut(tag, ",")
		setConfigField(target.FieldByIndex(index), parsed[name])
		return nil
	})
	return cfg, err
}

// setConfigField sets a field to a value that ConfigKey.Parse has returned.
func setConfigField(field reflect.Value, value any) {
	switch v := value.(type) {
	case nil:
	case string:
		field.SetString(v)
	case Password:
		field.SetString(string(v))
	case bool:
		field.SetBool(v)
	case float64:
		field.SetFloat(v)
	case []string:
		field.Set(reflect.ValueOf(v).Convert(field.Type()))
	default:
		n, _ := toInt(value)
		if field.Type() == durationType {
			// In Kafka's configurations the largest LONG often stands for no limit. It must not overflow.
			const maxMillis = int64(math.MaxInt64 / time.Millisecond)
			n = min(max(n, -maxMillis), maxMillis) * int64(time.Millisecond)
		}
		field.SetInt(n)
	}
}

// EncodeConfig returns the values of a configuration struct, and those of base for all other keys. It leaves out a
// key that is not in base if it has its default, so that a task can tell which keys the user has set. Zero counts as the
// default null, since DecodeConfig turns null into zero.
func EncodeConfig[Config any](d *ConfigDef, cfg Config, base map[string]string) map[string]string {
	values := maps.Clone(base)
	if values == nil {
		values = map[string]string{}
	}

	source := reflect.ValueOf(&cfg).Elem()
	_ = visitConfigFields(source.Type(), nil, func(_ reflect.StructField, index []int, tag string) error {
		name, _, _ := strings.Cut(tag, ",")
		field := source.FieldByIndex(index)
		if key, isDefined := d.Key(name); !isDefined || !isLeftAtDefault(key, field, base) {
			values[name] = formatConfigField(field)
		}
		return nil
	})
	return values
}

// isLeftAtDefault reports whether a key is not among the values, and its field has its default.
func isLeftAtDefault(key *ConfigKey, field reflect.Value, values map[string]string) bool {
	_, hasName := values[key.Name]
	_, hasOldName := values[key.OldName]
	switch {
	case hasName || hasOldName:
		return false
	case key.Default == nil:
		return field.IsZero()
	}
	return formatConfigField(field) == *key.Default
}

// formatConfigField returns the value of a field as text that ConfigKey.Parse reads.
func formatConfigField(field reflect.Value) string {
	switch field.Kind() {
	case reflect.String: // also a Password, which fmt would hide
		return field.String()
	case reflect.Slice:
		elements := make([]string, field.Len())
		for i := range elements {
			elements[i] = field.Index(i).String()
		}
		return strings.Join(elements, ",")
	case reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		n := field.Int()
		if field.Type() == durationType {
			n /= int64(time.Millisecond)
		}
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprint(field.Interface())
}
