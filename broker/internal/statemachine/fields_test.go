package statemachine

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
)

// FuzzEachField checks that the fields of any message are, one after the other, the message.
func FuzzEachField(f *testing.F) {
	f.Add(AppendBytes(AppendString(AppendNumberUnlessZero(nil, 1, 300), 2, "x"), 3, nil))
	f.Add(protowire.AppendFixed32(protowire.AppendTag(nil, 9, protowire.Fixed32Type), 1))
	f.Add([]byte{0x0a, 0x80})
	f.Fuzz(func(t *testing.T, message []byte) {
		var fields []byte
		err := EachField(message, func(f Field) error {
			fields = append(fields, f.Raw...)
			return nil
		})
		if err == nil && !bytes.Equal(fields, message) {
			t.Fatal("the fields are not the message")
		}
	})
}
