package pipelinefile

import (
	"reflect"
	"slices"
	"strings"
)

// keysOf returns the keys that the fields of a struct have in a file.
func keysOf(t reflect.Type) (keys []string) {
	for field := range t.Fields() {
		key, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		keys = append(keys, key)
	}
	return keys
}

// Lookup returns the value of a key such as loads.readers in a section of a file, which is a struct of package api. It
// reports false if the key is left out or empty, and panics if the section can't have it.
func Lookup(section any, path string) (value any, isSet bool) {
	v := reflect.ValueOf(section)
	for key := range strings.SplitSeq(path, ".") {
		v = v.Field(slices.Index(keysOf(v.Type()), key))
	}

	isList := v.Kind() == reflect.Map || v.Kind() == reflect.Slice
	if v.IsZero() || isList && v.Len() == 0 {
		return nil, false
	}
	return reflect.Indirect(v).Interface(), true
}
