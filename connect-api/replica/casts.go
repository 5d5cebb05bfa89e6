package replica

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// UseTypes has the engine convert values for a target that is no [Converter], which then sees only the chosen types.
// setting is the value of [tablestream.TypesKey], and maxDigits the precision of the target's widest decimal, or 0 if it
// holds all decimals in the same way.
func (c *Config) UseTypes(setting string, maxDigits int) error {
	rules, err := tablestream.ParseTypeRules(setting)
	if err != nil {
		return connectapi.ConfigError(tablestream.TypesKey, err)
	}

	for i, rule := range rules {
		switch t, err := columntypes.Parse(rule.To); {
		case err != nil:
			return connectapi.ConfigErrorf(tablestream.TypesKey, "entry %d of types: %w", i+1, err)
		case t.Kind == table.Decimal && maxDigits > 0 && (!t.HasScale || t.Precision > maxDigits):
			return connectapi.ConfigErrorf(tablestream.TypesKey, "entry %d of types: this target would store %s as text. "+
				`Give it a precision of at most %d, as in "decimal(%[3]d,9)"`, i+1, rule.To, maxDigits)
		}
	}
	c.casts = rules
	return nil
}

// CastsOf returns the rules that [Config.UseTypes] has accepted.
func CastsOf(c *Config) []tablestream.TypeRule { return c.casts }
