package main

import "fmt"

const (
	kafka    = "org.apache.kafka.connect.transforms."
	debezium = "io.debezium.transforms."
)

// chain is one measurement. Java reads it as JSON.
type chain struct {
	Name  string
	Input string // events, rows or plain
	Steps []step
}

// step has the keys of a transform.
type step map[string]string

var chains = []chain{
	{"ExtractNewRecordState, ExtractField$Key", "events", []step{
		{"type": debezium + "ExtractNewRecordState"},
		{"type": kafka + "ExtractField$Key", "field": "id"},
	}},
	{"ExtractNewRecordState with 3 more fields", "events", []step{
		{"type": debezium + "ExtractNewRecordState", "delete.tombstone.handling.mode": "rewrite", "add.fields": "op,table"},
	}},
	{"ByLogicalTableRouter", "events", []step{
		{"type": debezium + "ByLogicalTableRouter", "topic.regex": `(.*)_\d+`, "topic.replacement": "$1"},
	}},
	{"Flatten", "events", []step{{"type": kafka + "Flatten$Value"}}},
	{"RegexRouter, TimestampRouter", "rows", []step{
		{"type": kafka + "RegexRouter", "regex": `shop\.(.*)`, "replacement": "$1"},
		{"type": kafka + "TimestampRouter"},
	}},
	{"ValueToKey, ExtractField$Key", "rows", []step{
		{"type": kafka + "ValueToKey", "fields": "email"},
		{"type": kafka + "ExtractField$Key", "field": "email"},
	}},
	{"Cast, TimestampConverter", "rows", []step{
		{"type": kafka + "Cast$Value", "spec": "id:string,quantity:int64"},
		{"type": kafka + "TimestampConverter$Value", "field": "created", "target.type": "string", "format": "yyyy-MM-dd HH:mm"},
	}},
	{"ReplaceField, MaskField, InsertField", "rows", fieldEdits},
	{"the same on JSON text (Java: parsed maps)", "plain", fieldEdits},
}

var fieldEdits = []step{
	{"type": kafka + "ReplaceField$Value", "exclude": "note", "renames": "city:town"},
	{"type": kafka + "MaskField$Value", "fields": "email"},
	{"type": kafka + "InsertField$Value", "topic.field": "topic"},
}

// config returns the configuration of a connector with the chain.
func (c chain) config() map[string]string {
	cfg := map[string]string{}
	for i, keys := range c.Steps {
		cfg["transforms"] += fmt.Sprintf("%d,", i)
		for key, value := range keys {
			cfg[fmt.Sprintf("transforms.%d.%s", i, key)] = value
		}
	}
	return cfg
}
