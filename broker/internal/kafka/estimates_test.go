package kafka

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// forEachVersion calls f with an empty request of each kind and version.
func forEachVersion(f func(name string, req kmsg.Request)) {
	for _, api := range apis {
		for version := api.minVersion; version <= api.maxVersion; version++ {
			req := kmsg.RequestForKey(int16(api.key))
			req.SetVersion(version)
			f(fmt.Sprintf("%s %d", api.key.Name(), version), req)
		}
	}
}

// fill gives all parts of a request a content: two elements for each array, and a tagged field for each struct.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fill(v.Index(0))
		fill(v.Index(1))
	case reflect.Pointer:
		changeValue(v)
		fill(v.Elem())
	case reflect.Struct:
		if tags, ok := v.Addr().Interface().(*kmsg.Tags); ok {
			tags.Set(99, []byte("tag"))
			return
		}
		for i := range v.NumField() {
			if v.Type().Field(i).Name != "Version" {
				fill(v.Field(i))
			}
		}
	default:
		changeValue(v)
	}
}

// countDecoded returns how many elements the arrays of a decoded request have.
func countDecoded(v reflect.Value) (n int64) {
	switch {
	case v.Kind() == reflect.Slice && v.Type() != reflect.TypeFor[[]byte]():
		for i := range v.Len() {
			n += 1 + countDecoded(v.Index(i))
		}
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			n += countDecoded(v.Field(i))
		}
	}
	return n
}

// If this fails after a version was added, taggedFields probably lacks a field.
func TestAllVersionsAreScannedAsTheyAreDecoded(t *testing.T) {
	forEachVersion(func(name string, req kmsg.Request) {
		layout := findAPI(kmsg.Key(req.Key())).layouts()[req.GetVersion()]
		empty := req.AppendTo(nil)
		fill(reflect.ValueOf(req).Elem())

		for _, body := range [][]byte{empty, req.AppendTo(nil)} {
			decoded := kmsg.RequestForKey(req.Key())
			decoded.SetVersion(req.GetVersion())
			if err := decoded.ReadFrom(body); err != nil {
				t.Fatalf("%s: %v", name, err)
			}

			got, err := layout.scan(body)
			if want := countDecoded(reflect.ValueOf(decoded).Elem()); err != nil || got.elements+got.numbers != want {
				t.Errorf("%s: got %+v, want %d elements: %v", name, got, want, err)
			}
			if _, err := layout.scan(body[:max(len(body)-1, 0)]); err == nil && len(body) > 0 {
				t.Errorf("%s: the last byte was not read", name)
			}
		}
	})
}

func encodeRequest(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:]
}

// forEachList calls f with each array and each set of tagged fields of a request, while all others are empty.
func forEachList(v reflect.Value, f func(list reflect.Value)) {
	for i := range v.NumField() {
		field := v.Field(i)
		switch {
		case field.Type() == reflect.TypeFor[kmsg.Tags]():
			f(field)
			field.SetZero()
		case field.Kind() == reflect.Struct:
			forEachList(field, f)
		case field.Kind() == reflect.Slice:
			f(field)
			if changeValue(field); field.Index(0).Kind() == reflect.Struct {
				forEachList(field.Index(0), f)
			}
			field.SetZero()
		}
	}
}

// growList fills an array with empty elements, or adds empty tagged fields. Structs get a tagged field each.
func growList(list reflect.Value, n int) {
	if tags, ok := list.Addr().Interface().(*kmsg.Tags); ok {
		for i := range n {
			tags.Set(uint32(99+i), nil)
		}
		return
	}

	list.Set(reflect.MakeSlice(list.Type(), n, n))
	if list.Index(0).Kind() == reflect.Struct && list.Index(0).FieldByName("UnknownTags").IsValid() {
		for i := range n {
			growList(list.Index(i).FieldByName("UnknownTags"), 1)
		}
	}
}

func TestNoRequestIsDecodedIntoMoreThanIsReserved(t *testing.T) {
	forEachVersion(func(name string, req kmsg.Request) {
		findAPI(kmsg.Key(req.Key())).layouts()
		forEachList(reflect.ValueOf(req).Elem(), func(list reflect.Value) {
			growList(list, 500)
			data := encodeRequest(req)
			reserved := connAllowance + estimateRequestMemory(kmsg.Key(req.Key()), len(data))

			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := decodeRequest(data, func(n int64) error { reserved += n; return nil })
			runtime.ReadMemStats(&after)

			if taken := int64(after.TotalAlloc - before.TotalAlloc); taken > reserved || err != nil {
				t.Errorf("%s with many %s took %d bytes, and reserved %d: %v", name, list.Type(), taken, reserved, err)
			}
		})
	})
}

func TestRequestsWithTooManyElementsAreRefused(t *testing.T) {
	taggedProduce := &kmsg.ProduceRequest{Version: 9}
	growList(reflect.ValueOf(&taggedProduce.UnknownTags).Elem(), maxProduceElements+1)
	taggedJoin := &kmsg.JoinGroupRequest{Version: 6}
	growList(reflect.ValueOf(&taggedJoin.UnknownTags).Elem(), 200_000)

	for _, req := range []kmsg.Request{
		&kmsg.ProduceRequest{Version: 9, Topics: make([]kmsg.ProduceRequestTopic, maxProduceElements+1)},
		&kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: make([]string, 1_000_000)},
		taggedProduce,
		taggedJoin,
	} {
		if _, err := decodeRequest(encodeRequest(req), func(int64) error { return nil }); err == nil {
			t.Errorf("a %T was accepted", req)
		}
	}
}

// A request that waits for more memory while it holds some can lose its connection.
func TestUsualRequestsReserveNothingFurther(t *testing.T) {
	const n = 50_000
	for _, req := range []kmsg.Request{
		&kmsg.FetchRequest{Version: 12, Topics: []kmsg.FetchRequestTopic{
			{Partitions: slices.Repeat([]kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}, n)},
		}},
		&kmsg.OffsetCommitRequest{Version: 8, Topics: []kmsg.OffsetCommitRequestTopic{
			{Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, n)},
		}},
		&kmsg.OffsetFetchRequest{Version: 7, Topics: []kmsg.OffsetFetchRequestTopic{
			{Topic: "orders", Partitions: make([]int32, n)},
		}},
	} {
		refuse := func(n int64) error { return fmt.Errorf("%d bytes more were reserved", n) }
		if _, err := decodeRequest(encodeRequest(req), refuse); err != nil {
			t.Errorf("%T: %v", req, err)
		}
	}
}
