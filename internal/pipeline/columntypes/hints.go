package columntypes

import (
	"cmp"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Some parameters of a schema say nothing about its values. Joined documents have the user's settings for search indexes there,
// and a text has its type and length in the source. A change of those must not make a target load its rows again.

// DescribeValues returns a text that is the same for two schemas which differ only in such parameters.
func DescribeValues(s *connectapi.Schema) string {
	return describe(s, func(of *connectapi.Schema, key string) bool {
		return isForSearch(key) || strings.HasPrefix(key, "__debezium.source.column.") && table.TypeOf(of).Kind == table.String
	})
}

// HaveSameValues reports whether two schemas have the same result of [DescribeValues], even if only one is optional.
func HaveSameValues(a, b *connectapi.Schema) bool {
	a, b = a.AsOptional(), b.AsOptional()
	return a.Equal(b) || DescribeValues(a) == DescribeValues(b)
}

// AreEqualOutsideSearch reports whether two schemas differ at most in their settings for search indexes.
func AreEqualOutsideSearch(a, b *connectapi.Schema) bool {
	isIgnored := func(_ *connectapi.Schema, key string) bool { return isForSearch(key) }
	return a.Equal(b) || describe(a, isIgnored) == describe(b, isIgnored)
}

// SearchRevisionParameter is a digest of the settings that a column has for a search index. Only a target's state has it.
const SearchRevisionParameter = "penstock.search.revision"

// WithSearchSettings returns a schema with the settings that another one has for a search index.
func WithSearchSettings(s, of *connectapi.Schema) *connectapi.Schema {
	for _, p := range of.Parameters() {
		if isForSearch(p.Key) || p.Key == SearchRevisionParameter {
			extended, _ := s.Builder().Parameter(p.Key, p.Value).Build() // the other schema has room for it
			s = cmp.Or(extended, s)
		}
	}
	return s
}

func isForSearch(key string) bool {
	return key == tablestream.MappingParameter || key == tablestream.IndexSettingsParameter
}

// describe returns a text for a schema without some of its parameters. Offsets have digests of it, so it must not change.
func describe(s *connectapi.Schema, isIgnored func(of *connectapi.Schema, key string) bool) string {
	if s == nil {
		return ""
	}

	var text strings.Builder
	fmt.Fprintf(&text, "(%v %q %d %t %x", s.Type(), s.Name(), s.Version(), s.Optional(), s.EncodedDefault())
	for _, p := range s.Parameters() {
		if !isIgnored(s, p.Key) {
			fmt.Fprintf(&text, " %q=%q", p.Key, p.Value)
		}
	}
	for _, f := range s.Fields() {
		fmt.Fprintf(&text, " %q%s", f.Name, describe(f.Schema, isIgnored))
	}
	return text.String() + describe(s.Keys(), isIgnored) + describe(s.Elem(), isIgnored) + ")"
}
