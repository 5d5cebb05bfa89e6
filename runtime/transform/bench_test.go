package transform

import "testing"

func BenchmarkChains(b *testing.B) {
	const (
		edits = "ExtractNewRecordState; add.fields=op,table >> ValueToKey; fields=id >> InsertField$Value; topic.field=t" +
			" >> MaskField$Value; fields=name >> Cast$Value; spec=id:int64 >> Flatten$Value"
		filter = "io.debezium.transforms.Filter; condition=has(value.after) && value.after.name.upperAscii() == 'BOB'"
	)
	for _, c := range []struct{ name, setup, input string }{
		{"edits", edits, "sink:update"},
		{"edits of JSON", edits, "sink:update-json"},
		{"filter", filter, "sink:update"},
		{"filter of JSON", filter, "sink:update-json"},
	} {
		b.Run(c.name, func(b *testing.B) {
			chain, input, r := newChain(b, c.setup), inputRecord(c.input), &Record{}
			for b.Loop() {
				*r = *input
				if keep, err := chain.Apply(b.Context(), r); !keep {
					b.Fatal(err)
				}
			}
		})
	}
}
