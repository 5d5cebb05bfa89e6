package topicreader

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
)

const (
	stateVersion = 2      // in version 1, no column waited for an approval
	taskKey      = "task" // of the taskState. The state of a stream has the stream's topic as its key
)

// taskState is what is stored besides the streams.
type taskState struct {
	NextSignal int64 `json:"next_signal,omitempty"` // the offset of the first signal that was not carried out
	HasBegun   bool  `json:"begun,omitempty"`       // tables that are found from now on are new
}

// streamState is what is stored of a stream. All but its checkpoints also holds if its last records are lost.
type streamState struct {
	Version int `json:"version"`
	topictables.Stream

	Era        uint64      `json:"era"` // the first number of its positions, which grows with each task
	Load       loadRequest `json:"load"`
	Generation int64       `json:"generation,omitempty"`
	Losses     []loss      `json:"losses,omitempty"`

	// The first checkpoint holds if the stream's topic ends at Offset, and each further one after one more record.
	Offset      int64        `json:"offset"`
	Checkpoints []checkpoint `json:"checkpoints"`
}

// checkpoint describes which messages the records of a stream have, up to one of them.
type checkpoint struct {
	Loaded int64                 `json:"loaded,omitempty"`
	Inputs map[string]inputState `json:"topics"`
}

// storedBytes returns about how long the checkpoint's JSON is.
func (c checkpoint) storedBytes() (size int) {
	const bytesOfTopic, bytesOfOffset = 200, 20
	for _, in := range c.Inputs {
		size += bytesOfTopic
		for i := range in.Cursors {
			size += bytesOfOffset + in.Cursors[i].StoredBytes()
		}
	}
	return size
}

// loss is the stored form of a condition of data loss.
type loss struct {
	Code    string `json:"code"`
	Topic   string `json:"topic,omitempty"`
	Table   string `json:"table,omitempty"`
	Column  string `json:"column,omitempty"`
	Message string `json:"message"`
}

func (l loss) subject() connectapi.Subject {
	return connectapi.Subject{Topic: l.Topic, Table: l.Table, Column: l.Column}
}

func (s *stream) checkpoint() checkpoint {
	c := checkpoint{Loaded: s.loaded, Inputs: map[string]inputState{}}
	for _, in := range s.inputs {
		c.Inputs[in.table.Topic] = in.state()
	}
	return c
}

// checkpointAt returns the checkpoint for an end of the stream's topic.
func (s *streamState) checkpointAt(end int64) checkpoint {
	return s.Checkpoints[min(max(end-s.Offset, 0), int64(len(s.Checkpoints)-1))]
}

// goOnFrom makes a checkpoint the present state.
func (s *stream) goOnFrom(c checkpoint) {
	s.Checkpoints, s.loaded = []checkpoint{c}, c.Loaded
	for _, in := range s.inputs {
		in.restore(c.Inputs[in.table.Topic])
	}
}

// restore makes the streams from the last values of the state topic. Each stream has yet to choose its checkpoint.
func (k *Task) restore(values map[string][]byte) error {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		var err error
		if key == taskKey {
			err = json.Unmarshal(values[key], &k.own)
		} else {
			err = k.restoreStream(values[key])
		}
		if err != nil {
			return fmt.Errorf("reading the stored state of %s: %w", key, err)
		}
	}
	return nil
}

func (k *Task) restoreStream(value []byte) error {
	var state streamState
	if err := json.Unmarshal(value, &state); err != nil {
		return err
	}
	if state.Version < 1 || state.Version > stateVersion || len(state.Checkpoints) == 0 || slices.Contains(state.Tables, nil) {
		return fmt.Errorf("it has version %d, or is damaged. Upgrade this worker", state.Version)
	}
	if state.Definition != nil {
		if err := state.Definition.Seal(); err != nil {
			return err
		}
	}

	if state.Version == 1 {
		state.Upgrade(k.Settings)
	}

	s := k.newStream(state)
	for _, t := range s.Tables {
		t.Open(k.Settings, s.noteLoss)
		s.addInput(t, inputState{})
	}
	for _, l := range s.Losses {
		s.noteLoss(connectapi.Condition{
			Code:     l.Code,
			Subject:  l.subject(),
			Severity: connectapi.SeverityDataLoss,
			Message:  l.Message,
		})
	}
	k.streams = append(k.streams, s)
	return nil
}
