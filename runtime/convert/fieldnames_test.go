package convert

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/schemas"
)

// TestInvalidNamesAreScrubbedOrReported holds case C075.
func TestInvalidNamesAreScrubbedOrReported(t *testing.T) {
	invalid := customer("@message", "1st", "unit price", "naïve").Builder().Name("sales-2024 Q1").MustBuild()
	for class, message := range map[string]string{"AvroConverter": "_message", "ProtobufConverter": "x_message"} {
		r := newRegistry(t)
		scrubbing := registeredConverterFor(t, r, class, map[string]string{"scrub.invalid.names": "true"})

		record := encode(t, scrubbing, invalid, map[string]any{})
		back, err := scrubbing.Decode(t.Context(), record, record.Value)
		want := customer(message, "x1st", "unit_price", "na_ve").Builder().Name(invalid.Name()).MustBuild()
		if err != nil || !back.Schema().Equal(want) {
			t.Errorf("%s: got %v (%v)", class, back.Schema(), err)
		}

		for want, c := range map[string]Converter{
			`"a.b" and "a-b"`:       scrubbing,
			`"a.b" is not possible`: registeredConverterFor(t, r, class, nil),
		} {
			_, err := c.Encode(t.Context(), &kgo.Record{Topic: "t"}, value(t, customer("a.b", "a-b"), map[string]any{}))
			if connectapi.KindOf(err) != connectapi.Data || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want an error with %s", class, err, want)
			}
		}
	}
}

func TestProtobufColumnsMayHaveTheSameNameInJSON(t *testing.T) {
	r := newRegistry(t)
	c := registeredConverterFor(t, r, "ProtobufConverter", nil)
	for _, version := range []struct {
		schema *connectapi.Schema
		want   string
	}{
		{customer("userId"), " userId = 1"},
		{customer("user_id", "userId"), " userId = 1"},
		{customer("user_id"), " user_id_2 = 2"},
		{customer("user_id_2"), " user_id_2_2 = 3"},
	} {
		record := encode(t, c, version.schema, map[string]any{})

		back, err := c.Decode(t.Context(), record, record.Value)
		if err != nil || !back.Schema().Equal(version.schema) {
			t.Errorf("%s came back as %v (%v)", version.schema, back.Schema(), err)
		}
		latest, err := r.ByVersion(t.Context(), "customers-value", schemas.Latest)
		if !strings.Contains(latest.Text, version.want) {
			t.Errorf("got %s (%v), want %s", latest.Text, err, version.want)
		}
	}
}

func TestAvroMetadataCanBeLeftOut(t *testing.T) {
	r := newRegistry(t)
	c := registeredConverterFor(t, r, "AvroConverter", map[string]string{"connect.meta.data": "false"})
	s := connectapi.NewStruct("Row").Field("price", connectapi.NewDecimal(2).MustBuild()).MustBuild()

	encode(t, c, s, map[string]any{"price": decimal("1.50")})

	latest, err := r.ByVersion(t.Context(), "customers-value", schemas.Latest)
	if strings.Contains(latest.Text, "connect.") || !strings.Contains(latest.Text, `"logicalType":"decimal"`) {
		t.Errorf("got %s (%v)", latest.Text, err)
	}
}
