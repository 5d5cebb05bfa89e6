package topicreader

import (
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
)

// isSelected reports whether the rules still lead a topic into the stream.
func (s *stream) isSelected() bool {
	return slices.ContainsFunc(s.inputs, func(in *input) bool { return s.task.inputs[in.table.Topic] == in })
}

// tables returns the tables of all topics that are read.
func (k *Task) tables() (tables []*topictables.Table) {
	for _, in := range k.inputs {
		tables = append(tables, in.table)
	}
	return tables
}

// checkLeaks returns an error if the stream shows what a rule without a table was probably meant to hide.
func (s *stream) checkLeaks() error {
	if !s.task.Settings.HidesAnything() {
		return nil
	}
	return s.task.Settings.CheckLeaks(&s.Stream, s.task.tables())
}

// resumeUnlessLeaking lets a stream go on when the rule for which it was paused has found its own table.
func (s *stream) resumeUnlessLeaking() {
	if errors.Is(s.obstacle, topictables.ErrMayLeak) && s.checkLeaks() == nil {
		s.resume()
	}
}

// whyDeselected returns why the pipeline no longer reads a topic into its stream, or "" if it does.
func (in *input) whyDeselected() string {
	k, t := in.stream.task, in.table
	switch name, isReplicated := k.Settings.StreamOf(t.Name); {
	case !isReplicated:
		return k.Settings.WhyLeftOut(t.Name)
	case !k.Spec.Selects(k.Settings.Patterns, t.Topic):
		return "the source no longer selects topic " + t.Topic
	case name != in.stream.Name:
		return "its rule now leads it into " + name.String()
	}
	return ""
}

// isAbandoned reports whether all topics of the stream are deselected.
func (s *stream) isAbandoned() bool {
	return !slices.ContainsFunc(s.inputs, func(in *input) bool { return in.whyDeselected() == "" })
}

// describeDeselected returns a sentence for each table that the targets have got, and that is not selected now. No resync
// removes its rows, not even from a merged table, since the targets may have their only copy.
func (k *Task) describeDeselected() (sentences []string) {
	for _, s := range k.streams {
		for _, in := range s.inputs {
			why, place := in.whyDeselected(), ""
			isRenamed := k.inputs[in.table.Topic] != nil && k.inputs[in.table.Topic] != in && s.isAbandoned()
			if why == "" || isRenamed {
				continue
			}

			if in.table.Name != s.Name {
				place = " into " + s.Name.String()
			}
			sentences = append(sentences, fmt.Sprintf("%s is not replicated%s, because %s. The targets keep the rows that they have",
				in.table.Name, place, why))
		}
	}
	return sentences
}
