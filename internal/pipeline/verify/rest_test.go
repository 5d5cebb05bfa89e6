package verify

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/control"
)

func TestRepairsRestForTheIntervalsOfTheirLakes(t *testing.T) {
	target := func(commits connectapi.TableCommits) control.Side {
		return control.Side{Tables: map[string]connectapi.TableStatus{"items": {Commits: commits}}}
	}
	search, usual := target(connectapi.TableCommits{}), target(connectapi.TableCommits{Interval: 10 * time.Second})
	hourly, auto := target(connectapi.TableCommits{Interval: time.Hour}), target(connectapi.TableCommits{Interval: time.Minute, IsPaced: true})

	for i, c := range []struct {
		targets []control.Side
		want    time.Duration
	}{
		{[]control.Side{usual}, 0},
		{[]control.Side{hourly, {}}, time.Hour},
		{[]control.Side{hourly, search}, 0},
		{[]control.Side{auto, search}, time.Minute},
	} {
		if got := restFor(c.targets, "items"); got != c.want {
			t.Errorf("case %d rests for %v, want %v", i, got, c.want)
		}
	}
}
