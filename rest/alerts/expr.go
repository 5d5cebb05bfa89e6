package alerts

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/common/model"

	"github.com/penstockio/penstock/internal/series"
)

// Speed divides all times of the rules. It is 1, except to try alerts out.
type Speed int

func (s Speed) of(d time.Duration) time.Duration { return d / time.Duration(s) }

func (s Speed) promQL(d time.Duration) string { return model.Duration(s.of(d)).String() }

// expr is an expression in the small part of PromQL that the rules need.
type expr struct {
	promQL   func(Speed) string
	evaluate func(*round) []series.Sample
	metrics  []string // that it reads
	isBinary bool     // it needs parentheses as an operand
}

// round is one evaluation of all rules.
type round struct {
	now     time.Time
	speed   Speed
	values  series.Snapshot
	earlier histories // as the last round has left them
	kept    histories // for the next round; those of series that have ended are left behind
}

func (e expr) operand(speed Speed) string {
	if e.isBinary {
		return "(" + e.promQL(speed) + ")"
	}
	return e.promQL(speed)
}

// matcher selects series by a label.
type matcher struct {
	promQL  string
	matches func(series.Labels) bool
}

func is(label, value string) matcher {
	return matcher{fmt.Sprintf("%s=%q", label, value), func(l series.Labels) bool { return l[label] == value }}
}

func isNot(label, value string) matcher {
	return matcher{fmt.Sprintf("%s!=%q", label, value), func(l series.Labels) bool { return l[label] != value }}
}

func matches(label, pattern string) matcher {
	whole := regexp.MustCompile("^(?:" + pattern + ")$")
	return matcher{fmt.Sprintf("%s=~%q", label, pattern), func(l series.Labels) bool { return whole.MatchString(l[label]) }}
}

// metric returns the series of a metric that all matchers select.
func metric(name string, matchers ...matcher) expr {
	var parts []string
	for _, m := range matchers {
		parts = append(parts, m.promQL)
	}
	text := strings.TrimSuffix(name+"{"+strings.Join(parts, ",")+"}", "{}")

	return expr{
		metrics: []string{name},
		promQL:  func(Speed) string { return text },
		evaluate: func(r *round) []series.Sample {
			return slices.DeleteFunc(slices.Clone(r.values[name]), func(s series.Sample) bool {
				return slices.ContainsFunc(matchers, func(m matcher) bool { return !m.matches(s.Labels) })
			})
		},
	}
}

// age returns the seconds since a Unix time.
func age(timestamp expr) expr {
	return expr{
		metrics:  timestamp.metrics,
		isBinary: true,
		promQL:   func(speed Speed) string { return "time() - " + timestamp.operand(speed) },
		evaluate: func(r *round) []series.Sample {
			samples := timestamp.evaluate(r)
			for i := range samples {
				samples[i].Value = float64(r.now.UnixMilli())/1000 - samples[i].Value
			}
			return samples
		},
	}
}

var comparisons = map[string]func(a, b float64) bool{
	">":  func(a, b float64) bool { return a > b },
	"<":  func(a, b float64) bool { return a < b },
	"==": func(a, b float64) bool { return a == b },
}

// compare keeps the series whose values compare so with a limit.
func (e expr) compare(operator string, limit func(Speed) float64) expr {
	return expr{
		metrics:  e.metrics,
		isBinary: true,
		promQL:   func(speed Speed) string { return fmt.Sprintf("%s %s %v", e.operand(speed), operator, limit(speed)) },
		evaluate: func(r *round) []series.Sample {
			holds := comparisons[operator]
			return slices.DeleteFunc(e.evaluate(r), func(s series.Sample) bool { return !holds(s.Value, limit(r.speed)) })
		},
	}
}

func (e expr) above(n float64) expr  { return e.compare(">", func(Speed) float64 { return n }) }
func (e expr) below(n float64) expr  { return e.compare("<", func(Speed) float64 { return n }) }
func (e expr) equals(n float64) expr { return e.compare("==", func(Speed) float64 { return n }) }

func (e expr) longerThan(d time.Duration) expr {
	return e.compare(">", func(speed Speed) float64 { return speed.of(d).Seconds() })
}

func (e expr) shorterThan(d time.Duration) expr {
	return e.compare("<", func(speed Speed) float64 { return speed.of(d).Seconds() })
}

// and keeps the series for which other has one with the same labels, apart from those that are ignored.
func (e expr) and(other expr, ignoring ...string) expr { return e.join("and", other, ignoring) }

// unless keeps the series that and would leave out.
func (e expr) unless(other expr, ignoring ...string) expr { return e.join("unless", other, ignoring) }

// or adds the series of other for which e has none with the same labels, apart from those that are ignored.
func (e expr) or(other expr, ignoring ...string) expr {
	either, added := e.join("or", other, ignoring), other.unless(e, ignoring...)
	either.evaluate = func(r *round) []series.Sample { return append(e.evaluate(r), added.evaluate(r)...) }
	return either
}

// dividedBy divides the series that and would keep.
func (e expr) dividedBy(other expr, ignoring ...string) expr { return e.join("/", other, ignoring) }

func (e expr) join(operator string, other expr, ignoring []string) expr {
	written := operator
	if len(ignoring) > 0 {
		written += " ignoring(" + strings.Join(ignoring, ",") + ")"
	}

	return expr{
		metrics:  slices.Concat(e.metrics, other.metrics),
		isBinary: true,
		promQL:   func(speed Speed) string { return e.operand(speed) + " " + written + " " + other.operand(speed) },
		evaluate: func(r *round) (joined []series.Sample) {
			partners := map[string]float64{}
			for _, s := range other.evaluate(r) {
				partners[s.Labels.Key(ignoring...)] = s.Value
			}

			for _, s := range e.evaluate(r) {
				partner, hasPartner := partners[s.Labels.Key(ignoring...)]
				if operator == "/" {
					s = series.Sample{Labels: without(s.Labels, ignoring), Value: s.Value / partner}
				}
				if hasPartner != (operator == "unless") {
					joined = append(joined, s)
				}
			}
			return joined
		},
	}
}

func without(labels series.Labels, names []string) series.Labels {
	labels = maps.Clone(labels)
	for _, name := range names {
		delete(labels, name)
	}
	return labels
}
