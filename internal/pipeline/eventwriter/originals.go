package eventwriter

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/pipeline/originals"
)

// originalsHeader has the source's texts of the values that an event's fields can't represent. See package originals.
const originalsHeader = "__penstock.originals"

// addOriginals adds the header to the record of an event, if that needs one. It leaves out the hidden columns.
func (ev *event) addOriginals(r *kgo.Record) {
	if len(ev.originals) == 0 {
		return
	}

	texts := originals.Texts{}
	for o := range ev.originals.All() {
		if !slices.Contains(ev.hidden, o.Column) {
			texts[ev.envelope.row.Fields()[o.Column].Name] = o.Data
		}
	}
	setOriginals(r, texts)
}

func setOriginals(r *kgo.Record, texts originals.Texts) {
	if len(texts) > 0 {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: originalsHeader, Value: texts.AppendJSON(nil)})
	}
}

// screenOriginals removes the hidden fields from the header of a queued event. A webhook gets no headers, so its envelope gets the
// member originals.
func screenOriginals(r *kgo.Record, hiddenFields []string) error {
	at := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == originalsHeader })
	if at < 0 {
		return nil
	}
	texts, err := originals.Parse(r.Headers[at].Value)
	if err != nil {
		return err
	}

	for _, name := range hiddenFields {
		delete(texts, name)
	}
	r.Headers = slices.Delete(r.Headers, at, at+1)
	setOriginals(r, texts)

	// Only a webhook gets values without their schemas.
	if isBareEnvelope := bytes.HasPrefix(r.Value, []byte(`{"before":`)); isBareEnvelope && len(texts) > 0 {
		r.Value = slices.Concat(r.Value[:len(r.Value)-1], []byte(`,"originals":`), texts.AppendJSON(nil), []byte("}"))
	}
	return nil
}
