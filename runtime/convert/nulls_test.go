package convert

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func columnsWithReplacedNulls(c Converter) string {
	var columns []string
	for _, condition := range Conditions(c, "value.converter") {
		columns = append(columns, condition.Subject.Topic+":"+condition.Subject.Column)
	}
	return strings.Join(columns, " ")
}

func TestJSONConverterReportsTheNullsThatItReplaces(t *testing.T) {
	state := connectapi.OptionalStringSchema.Builder().Default("new").MustBuild()
	snapshot := connectapi.OptionalStringSchema.Builder().Name("io.debezium.data.Enum").Default("false").MustBuild()
	row := connectapi.NewStruct("Row").Field("name", connectapi.OptionalStringSchema).Field("state", state).MustBuild()
	event := connectapi.NewStruct("Event").Field("after", row).Field("snapshot", snapshot).MustBuild()
	twoNulls := connectapi.AppendNull(connectapi.AppendNull(nil))

	for _, c := range []struct {
		v    connectapi.Value
		want string
	}{
		{connectapi.NewValue(row, twoNulls), "t:state"},
		{connectapi.NewValue(event, connectapi.AppendNull(twoNulls)), "t:state"},
		{connectapi.NewValue(state, nil), "t:"},
		{connectapi.NewValue(row, connectapi.AppendString(connectapi.AppendNotNull(connectapi.AppendNull(nil)), "x")), ""},
	} {
		writer, reader := converter(t, jsonClass, nil), converter(t, jsonClass, nil)
		keeper := converter(t, jsonClass, map[string]string{"replace.null.with.default": "false"})

		_, writeErr := writer.Encode(t.Context(), testRecord, c.v)
		withNulls, keepErr := keeper.Encode(t.Context(), testRecord, c.v)
		_, readErr := reader.Decode(t.Context(), testRecord, withNulls)
		kept, err := keeper.Decode(t.Context(), testRecord, withNulls)
		if err != nil || writeErr != nil || keepErr != nil || readErr != nil {
			t.Fatal(err, writeErr, keepErr, readErr)
		}

		if written, read := columnsWithReplacedNulls(writer), columnsWithReplacedNulls(reader); written != c.want || read != c.want {
			t.Errorf("%s: the writer reports %q and the reader %q, want %q", withNulls, written, read, c.want)
		}
		if got := columnsWithReplacedNulls(keeper); got != "" || string(kept.Encoded()) != string(c.v.Encoded()) {
			t.Errorf("%s: with the setting it reports %q, and reads %q", withNulls, got, kept.Encoded())
		}
	}
}

func TestMissingMemberIsNoReplacedNull(t *testing.T) {
	const field = `{"field":%q,"type":"int32","optional":true,"default":5}`
	schema := fmt.Sprintf(`{"type":"struct","fields":[`+field+`,`+field+`]}`, "missing", "null")
	c := converter(t, jsonClass, map[string]string{"schema.content": schema})

	_, err := c.Decode(t.Context(), testRecord, []byte(`{"null": null}`))

	if got := columnsWithReplacedNulls(c); err != nil || got != "t:null" {
		t.Errorf("got %q, %v", got, err)
	}
}
