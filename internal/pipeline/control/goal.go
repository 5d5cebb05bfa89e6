package control

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/rest/api"
)

// Goal is a barrier that some tables of some targets have to commit.
type Goal struct {
	Barrier int64
	Targets []string
	Topics  []string // none: all

	AwaitsLoads bool // otherwise a load is an obstacle
}

// Check returns the tables that lack the barrier, and the reasons for those that will not get it by waiting.
func (g Goal) Check(f Flow) (behind, obstacles []string) {
	if f.Source.Tables == nil {
		return []string{"the source"}, nil
	}

	for _, table := range Tables(f, State{}, Lags{}, time.Time{}) {
		if table.Source == nil || len(g.Topics) > 0 && !slices.Contains(g.Topics, table.Topic) {
			continue
		}

		for _, target := range g.Targets {
			state, isKept := table.Targets[target]
			isCurrent := state.State == api.TableStreaming || state.State == api.TableDropped
			if !isKept || isCurrent && state.Barrier >= g.Barrier {
				continue
			}

			name := fmt.Sprintf("%s in target %s", table.Name, target)
			behind = append(behind, name)
			isHalted := state.State == api.TablePaused || state.State == api.TableFailed
			isReported := state.Table != "" // until then, its state is not known
			if isHalted || !isCurrent && isReported && !g.AwaitsLoads {
				obstacles = append(obstacles, strings.TrimSuffix(fmt.Sprintf("%s (%s): %s", name, state.State, state.Cause), ": "))
			}
		}
	}
	return behind, obstacles
}
