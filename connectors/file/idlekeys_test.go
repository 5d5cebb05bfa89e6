package file

import (
	"testing"

	"github.com/penstockio/penstock/connectors/internal/idlekeys/idlekeystest"
)

func TestEachKeyOfTheSourceIsAlwaysInEffect(t *testing.T) {
	const always = `
		file topic batch.size line.max.bytes rotate.wait.ms file.encoding cr.ends.lines`

	undecided, err := idlekeystest.Undecided[SourceConfig](nil, always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}

func TestEachKeyOfTheSinkIsAlwaysInEffect(t *testing.T) {
	const always = `
		file`

	undecided, err := idlekeystest.Undecided[SinkConfig](nil, always)

	if err != nil || len(undecided) > 0 {
		t.Errorf("give these keys a condition, or list them as always in effect: %q (%v)", undecided, err)
	}
}
