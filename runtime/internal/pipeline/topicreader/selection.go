package topicreader

import (
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/source/topictables"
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

// describeDeselected returns a sentence for each table that the targets have got, and that is not selected now.
func (k *Task) describeDeselected() (sentences []string) {
	for _, s := range k.streams {
		for _, t := range s.Tables {
			if _, isSelected := k.Settings.StreamOf(t.Name); !isSelected {
				sentences = append(sentences, fmt.Sprintf("%s is not replicated, because %s. The targets keep the rows that they have",
					t.Name, k.Settings.WhyLeftOut(t.Name)))
			}
		}
	}
	return sentences
}
