package main

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/convert"
)

const recordCount = 500

const (
	keySchema = `{"type":"struct","name":"shop.orders_1.Key","fields":[{"field":"id","type":"int64"}]}`

	// rowSchema has no braces, so that it can be a field.
	rowSchema = `"type":"struct","optional":true,"name":"shop.orders_1.Value","fields":[
		{"field":"id","type":"int64"}, {"field":"name","type":"string"}, {"field":"email","type":"string"},
		{"field":"city","type":"string"}, {"field":"quantity","type":"int32"}, {"field":"price","type":"double"},
		{"field":"paid","type":"boolean"}, {"field":"note","type":"string","optional":true},
		{"field":"created","type":"int64"}, {"field":"shipped","type":"int64","optional":true}]`

	eventSchema = `{"type":"struct","name":"shop.orders_1.Envelope","fields":[
		{"field":"before",` + rowSchema + `}, {"field":"after",` + rowSchema + `},
		{"field":"source","type":"struct","fields":[
			{"field":"db","type":"string"}, {"field":"table","type":"string"}, {"field":"pos","type":"int64"}]},
		{"field":"op","type":"string"}, {"field":"ts_ms","type":"int64"}]}`
)

// makeInputs returns the keys, and the values of each kind of input, as JsonConverter writes them.
func makeInputs() map[string][][]byte {
	inputs := map[string][][]byte{}
	add := func(kind, schema, payload string) {
		inputs[kind] = append(inputs[kind], fmt.Appendf(nil, `{"schema":%s,"payload":%s}`, schema, payload))
	}

	for i := range recordCount {
		row := fmt.Sprintf(`{"id":%d,"name":"Customer %[1]d","email":"customer%[1]d@example.com","city":"Lisbon",`+
			`"quantity":3,"price":%[1]d.5,"paid":true,"note":"Please ring twice.","created":%d,"shipped":null}`,
			i, millis+i*60_000)
		event := fmt.Sprintf(`{"after":%s,"source":{"db":"shop","table":"orders_1","pos":%d},"op":"c","ts_ms":%d}`,
			row, i*400, millis)

		add("keys", keySchema, fmt.Sprintf(`{"id":%d}`, i))
		add("rows", "{"+rowSchema+"}", row)
		add("plain", "null", row)
		add("events", eventSchema, event)
	}
	return inputs
}

func decode(texts [][]byte) ([]connectapi.Value, error) {
	converter, err := convert.New("JsonConverter", convert.Options{}, nil)
	if err != nil {
		return nil, err
	}

	var values []connectapi.Value
	for _, text := range texts {
		v, err := converter.Decode(context.Background(), &kgo.Record{}, text)
		if err != nil {
			return nil, err
		}
		values = append(values, v.Clone())
	}
	return values, nil
}
