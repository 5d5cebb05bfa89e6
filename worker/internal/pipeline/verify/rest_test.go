package verify

import (
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/worker/internal/pipeline"
)

func TestRepairsRestForTheIntervalsOfTheirLakes(t *testing.T) {
	target := func(commits connectapi.TableCommits) pipeline.Side {
		return pipeline.Side{Tables: map[string]connectapi.TableStatus{"items": {Commits: commits}}}
	}
	search, usual := target(connectapi.TableCommits{}), target(connectapi.TableCommits{Interval: 10 * time.Second})
	hourly, auto := target(connectapi.TableCommits{Interval: time.Hour}), target(connectapi.TableCommits{Interval: time.Minute, IsPaced: true})

	for i, c := range []struct {
		targets []pipeline.Side
		want    time.Duration
	}{
		{[]pipeline.Side{usual}, 0},
		{[]pipeline.Side{hourly, {}}, time.Hour},
		{[]pipeline.Side{hourly, search}, 0},
		{[]pipeline.Side{auto, search}, time.Minute},
	} {
		if got := restFor(c.targets, "items"); got != c.want {
			t.Errorf("case %d rests for %v, want %v", i, got, c.want)
		}
	}
}
