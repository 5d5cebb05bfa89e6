package kafka

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file counts what a request holds without decoding it. For that it needs the layout of each version of each
// request, which kmsg does not export. So it finds out: the fields are in the order of kmsg's structs, and a field is
// part of a version if changing it changes the encoded request.

// layout describes how one version of a request is encoded.
type layout struct {
	body       wireType
	isFlexible bool // lengths are varints, and each struct ends with tagged fields
}

// wireType describes how a value is encoded.
type wireType struct {
	kind  wireKind
	size  int        // of the decoded value
	parts []wireType // the fields of a struct, or the one type of an array's elements or of what is nullable
}

type wireKind int

const (
	wireFixed wireKind = iota // a number, a boolean or a UUID; it has the same size when it is decoded
	wireString
	wireBytes
	wireArray
	wireStruct
	wireNullable // a byte that says whether a struct follows
)

// taggedFields are the tagged fields that kmsg knows in the requests that are served.
var taggedFields = []string{
	"FetchRequest.ClusterID",
	"FetchRequest.ReplicaState",
	"FetchRequestTopicPartition.ReplicaDirectoryID",
	"FetchRequestTopicPartition.HighWatermark",
}

// findLayouts returns the layouts of a kind of request, by version.
func (a api) findLayouts() []layout {
	layouts := make([]layout, a.maxVersion+1)
	for version := a.minVersion; version <= a.maxVersion; version++ {
		req := kmsg.RequestForKey(int16(a.key))
		req.SetVersion(version)
		layouts[version] = layout{findWireType(req, reflect.ValueOf(req).Elem()), req.IsFlexible()}
	}
	return layouts
}

// findWireType returns how a value is encoded, which is part of req. It changes the value.
func findWireType(req kmsg.Request, v reflect.Value) wireType {
	t := wireType{size: int(v.Type().Size())}
	switch v.Interface().(type) {
	case string, *string:
		t.kind = wireString
		return t
	case []byte:
		t.kind = wireBytes
		return t
	}

	switch v.Kind() {
	case reflect.Slice:
		t.kind, t.parts = wireArray, []wireType{findWireType(req, v.Index(0))}
	case reflect.Pointer:
		t.kind, t.parts = wireNullable, []wireType{findWireType(req, v.Elem())}
	case reflect.Struct:
		t.kind = wireStruct
		for i := range v.NumField() {
			if !hasPosition(v.Type(), v.Type().Field(i).Name) {
				continue
			}
			before := req.AppendTo(nil)
			changeValue(v.Field(i))
			if !bytes.Equal(before, req.AppendTo(nil)) {
				t.parts = append(t.parts, findWireType(req, v.Field(i)))
			}
		}
	}
	return t
}

// hasPosition reports whether a field of one of kmsg's structs can have a place among the fields of a request.
func hasPosition(parent reflect.Type, name string) bool {
	return name != "Version" && name != "UnknownTags" && !slices.Contains(taggedFields, parent.Name()+"."+name)
}

// changeValue sets v to another value than it has. A slice gets one element.
func changeValue(v reflect.Value) {
	switch {
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	case v.CanFloat():
		v.SetFloat(v.Float() + 1)
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case v.Kind() == reflect.Array:
		changeValue(v.Index(0))
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		changeValue(v.Elem())
	}
}

// contents is what an encoded request holds.
type contents struct {
	elements     int64 // of arrays of strings and structs
	numbers      int64 // elements of other arrays
	decodedBytes int64 // of all arrays
	tags         int64 // tagged fields; a long one counts as several, since it can hold further ones
}

// bytesPerTag is how many bytes of a tagged field count as another one.
const bytesPerTag = 8

// scan returns what the body of a request holds.
func (l layout) scan(body []byte) (contents, error) {
	s := scanner{Reader: kbin.Reader{Src: body}, isFlexible: l.isFlexible}
	s.skip(&l.body)
	if !s.Ok() {
		return contents{}, errors.New("it is cut short")
	}
	if s.longestString > math.MaxInt16 { // as in Kafka; a name can be looked up for each of many partitions
		return contents{}, fmt.Errorf("it has a string of %d bytes, and the limit is %d", s.longestString, math.MaxInt16)
	}
	return s.contents, nil
}

// scanner reads through the body of a request without decoding it.
type scanner struct {
	kbin.Reader
	contents
	isFlexible    bool
	longestString int
}

func (s *scanner) skip(t *wireType) {
	switch t.kind {
	case wireFixed:
		s.Span(t.size)
	case wireString:
		s.longestString = max(s.longestString, len(s.Span(s.length(t.kind))))
	case wireBytes:
		s.Span(s.length(t.kind))
	case wireArray:
		s.skipArray(&t.parts[0])
	case wireNullable:
		if s.Int8() != -1 {
			s.skip(&t.parts[0])
		}
	case wireStruct:
		for i := range t.parts {
			s.skip(&t.parts[i])
		}
		s.skipTags()
	}
}

// length reads the length of a string, of bytes or of an array. It returns 0 for null.
func (s *scanner) length(kind wireKind) int {
	switch {
	case s.isFlexible:
		return max(int(s.Uvarint())-1, 0)
	case kind == wireString:
		return max(int(s.Int16()), 0)
	}
	return max(int(s.Int32()), 0)
}

func (s *scanner) skipArray(element *wireType) {
	n := s.length(wireArray)
	s.decodedBytes += int64(n) * int64(element.size)
	if element.kind == wireFixed {
		s.numbers += int64(n)
		s.Span(n * element.size)
		return
	}

	s.elements += int64(n)
	for ; n > 0 && s.Ok(); n-- {
		s.skip(element)
	}
}

func (s *scanner) skipTags() {
	if !s.isFlexible {
		return
	}

	for n := s.Uvarint(); n > 0 && s.Ok(); n-- {
		s.Uvarint() // tag number
		value := s.Span(int(s.Uvarint()))
		s.tags += 1 + int64(len(value)/bytesPerTag)
	}
}
