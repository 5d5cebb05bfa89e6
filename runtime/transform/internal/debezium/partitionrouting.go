package debezium

import (
	"errors"
	"fmt"
	"math"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

type partitionRoutingConfig struct {
	Fields     []string `connect:"partition.payload.fields,required" doc:"Paths such as source.table or change.customer. change is the new row, or the old one of a delete."`
	Partitions int32    `connect:"partition.topic.num,required,min=1" doc:"Number of partitions of the topic."`
	Hash       string   `connect:"partition.hash.function,default=java,suggest=java|murmur,importance=low" doc:"The hash function."`
}

type partitionRouting struct {
	paths      [][]string
	partitions int32
	hash       func(connectapi.Value) (int32, error)

	events, fields smt.Effect // whether records were change events, and have had one of the fields
}

func newPartitionRouting(cfg partitionRoutingConfig) (smt.Transform, error) {
	t := &partitionRouting{partitions: cfg.Partitions, hash: javaHash}
	if cfg.Hash == "murmur" {
		t.hash = murmurHash
	}

	for _, field := range cfg.Fields {
		if field == "" {
			return nil, smt.Invalid("partition.payload.fields", cfg.Fields, "one of the fields is empty")
		}
		t.paths = append(t.paths, strings.Split(field, "."))
	}
	return t, nil
}

func (t *partitionRouting) Apply(r *smt.Record) (bool, error) {
	if !noteEvent(&t.events, r.Value) {
		return true, nil
	}
	if r.Origin.Topic != "" {
		return false, errors.New("a sink can't choose partitions; use PartitionRouting in the source")
	}
	op, err := textField(r.Value, "op")
	if err != nil || op == opTruncate || op == opMessage {
		return true, err
	}

	var sum int32
	hasValue := false
	for _, path := range t.paths {
		v, err := followPath(r.Value, path, op)
		if err != nil {
			return false, err
		}
		if v.IsNull() {
			continue
		}

		hash, err := t.hash(v)
		if err != nil {
			return false, smt.FieldError(strings.Join(path, "."), err)
		}
		sum, hasValue = sum+hash, true
	}

	t.fields.Note(hasValue)
	if hasValue {
		r.Partition = (sum & math.MaxInt32) % math.MaxInt32 % t.partitions
	}
	return true, nil
}

// Warning returns why the transform has had no effect, or "" if it has had one. It is safe for concurrent use.
func (t *partitionRouting) Warning() string {
	switch {
	case t.events.IsIdle():
		return needsEvents
	case t.fields.IsIdle():
		return "partition.payload.fields has had no effect so far: no event has had a value there. Write a column as change.NAME"
	}
	return ""
}

// followPath returns a field of an event, or null if it has no such field.
func followPath(v connectapi.Value, path []string, op string) (_ connectapi.Value, err error) {
	for i, name := range path {
		if i == 0 && name == "change" {
			name = "after"
			if op == opDelete {
				name = "before"
			}
		}

		if v.Schema().FieldIndex(name) < 0 {
			return connectapi.Value{}, nil
		}
		if v.IsNull() {
			return v, fmt.Errorf("%s is null in an event with op %s; change is the row of any event", path[i-1], op)
		}
		if v, err = smt.Field(v, name); err != nil {
			return v, err
		}
	}
	return v, nil
}
