package sink

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
)

func TestNumbersInJSONKeepTheirDigitsInAReplica(t *testing.T) {
	for number, want := range map[string]bson.Type{
		"0.0":                                    bson.TypeDouble,
		"-1.10":                                  bson.TypeDouble,
		"1200E-3":                                bson.TypeDouble,
		"0.30000000000000004":                    bson.TypeDouble,
		"0.1234567890123456789012":               bson.TypeDecimal128,
		"1e-400":                                 bson.TypeDecimal128,
		"1e400":                                  bson.TypeDecimal128,
		"0.123456789012345678901234567890123456": bson.TypeBinary,
	} {
		if _, got, err := (encoder{isExact: true}).appendJSONText(nil, []byte(number)); bson.Type(got) != want || err != nil {
			t.Errorf("%s becomes a %s, %v; want a %s", number, bson.Type(got), err, want)
		}
	}
}

func TestDebeziumsFormsOfExtendedJSONAreRead(t *testing.T) {
	document, err := parseDocument([]byte(`{"a": [NaN,-Infinity],"b": {"$regex": "\"NaN","$options": "i"},"NaN": "\\","c": "Infinity"}`))
	const want = `{"a": [{"$numberDouble":"NaN"},{"$numberDouble":"-Infinity"}],` +
		`"b": {"$regularExpression":{"pattern":"\"NaN","options":"i"}},"NaN": "\\","c": "Infinity"}`
	if err != nil || document.String() != want {
		t.Errorf("the document is %s, %v; want %s", document, err, want)
	}
}
