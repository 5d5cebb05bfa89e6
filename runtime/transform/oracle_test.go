package transform

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os/exec"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/runtime/convert"
)

// request is a case for testdata/Oracle.java. Values are the envelopes of JsonConverter.
type request struct {
	Chain     map[string]string `json:",omitempty"`
	Converter *converterCase
	Record    *javaRecord
	Bytes     []byte
}

type response struct {
	Outcome string // refused, failed, dropped, or empty
	Record  *javaRecord
	Value   []byte
	Bytes   []byte
}

type javaRecord struct {
	Topic             string
	Partition, Millis *int64
	Offset            int64 // 0: the record of a source
	Key, Value        []byte
	Headers           []javaHeader
}

type javaHeader struct {
	Name  string
	Value []byte
}

func TestGoldenFilesAreWhatJavaComputes(t *testing.T) {
	tier.In(t, tier.Oracle)
	o := newOracle(t)

	for _, name := range caseFiles {
		cases := readCases(t, name)

		var results []byte
		for i, answer := range o.ask(cases) {
			results = fmt.Appendf(results, "%s\n\t%s\n", cases[i], o.describe(cases[i], answer))
		}

		golden.Compare(t, name+".golden", results)
	}
}

type oracle struct {
	t         *testing.T
	classPath string
	envelopes convert.Converter
}

func newOracle(t *testing.T) *oracle {
	o := &oracle{t: t}

	// The parent of debezium-scripting is not published, and later versions of the plugin refuse to copy a jar without it.
	const copyJar = "org.apache.maven.plugins:maven-dependency-plugin:2.8:copy"
	scripting := t.TempDir()
	o.output(exec.CommandContext(t.Context(), "mvn", "-q", "-B", "-f", "testdata/pom.xml",
		"dependency:copy-dependencies", "-DoutputDirectory="+scripting,
		copyJar, "-Dartifact=io.debezium:debezium-scripting:3.5.0.Final"))
	debeziumJars, err := testenv.DebeziumJars("mysql")
	o.check(err)
	o.classPath = fmt.Sprintf("%s/kafka/lib/*:%s/*:%s/*", testenv.Cache(), debeziumJars, scripting)

	o.envelopes, err = convert.New("JsonConverter", convert.Options{}, map[string]string{"replace.null.with.default": "false"})
	o.check(err)
	return o
}

func (o *oracle) check(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *oracle) output(cmd *exec.Cmd) []byte {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		o.t.Fatalf("%s: %v\n%s\n%.2000s", cmd.Path, err, &stderr, out)
	}
	return out
}

func (o *oracle) ask(cases []testCase) (responses []response) {
	requests := make([]request, len(cases))
	for i, c := range cases {
		switch converter := c.converter(); {
		case converter == nil:
			requests[i] = request{Chain: configOf(c.setup), Record: o.toJava(inputRecord(c.input))}
		case converter.reads():
			requests[i] = request{Converter: converter, Bytes: inputBytes(c.input)}
		default:
			requests[i] = request{Converter: converter, Record: o.toJava(inputRecord(c.input))}
		}
	}
	input, err := json.Marshal(requests)
	o.check(err)

	java := exec.CommandContext(o.t.Context(), "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-cp", o.classPath, "testdata/Oracle.java")
	java.Stdin = bytes.NewReader(input)
	o.check(json.Unmarshal(o.output(java), &responses))
	return responses
}

func (o *oracle) describe(c testCase, answer response) string {
	switch {
	case answer.Outcome != "":
		return answer.Outcome
	case answer.Record != nil:
		return describeChange(inputRecord(c.input), o.fromJava(answer.Record))
	case c.converter().reads():
		return describeValue(o.decode(answer.Value))
	}
	return describeBytes(answer.Bytes)
}

func (o *oracle) toJava(r *Record) *javaRecord {
	j := &javaRecord{Topic: r.Topic, Key: o.encode(r.Key), Value: o.encode(r.Value)}
	if r.Origin.Topic != "" {
		j.Partition, j.Millis, j.Offset = new(int64(r.Partition)), &r.Millis, r.Origin.Offset
	}
	for _, h := range r.Headers {
		j.Headers = append(j.Headers, javaHeader{Name: h.Name, Value: o.encode(h.Value)})
	}
	return j
}

func (o *oracle) fromJava(j *javaRecord) *Record {
	r := &Record{
		Topic:     j.Topic,
		Partition: int32(*cmp.Or(j.Partition, new(int64(connectapi.NoPartition)))),
		Millis:    *cmp.Or(j.Millis, new(connectapi.NoTime)),
		Key:       o.decode(j.Key),
		Value:     o.decode(j.Value),
	}
	for _, h := range j.Headers {
		r.AddHeader(h.Name, o.decode(h.Value))
	}
	return r
}

func (o *oracle) encode(v connectapi.Value) []byte {
	data, err := o.envelopes.Encode(o.t.Context(), &kgo.Record{}, v)
	o.check(err)
	return bytes.Clone(data)
}

func (o *oracle) decode(data []byte) connectapi.Value {
	v, err := o.envelopes.Decode(o.t.Context(), &kgo.Record{}, data)
	o.check(err)
	return v.Clone()
}
