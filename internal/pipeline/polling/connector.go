package polling

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// Extend returns a connector that polls or copies if its configuration asks for that, and otherwise does what source does.
// Config must have the setting replica.polling, and rawOf returns all settings.
func Extend[Config any](
	source connectapi.Source[Config], rawOf func(Config) map[string]string, systemOf func(raw map[string]string) (*System, error),
) connectapi.Source[Config] {
	extended := source
	polls := func(cfg Config) bool { return pollspec.IsSet(rawOf(cfg)) }
	configure := func(cfg Config) (*System, error) {
		s, err := systemOf(rawOf(cfg))
		if err != nil {
			return nil, err
		}
		return s, s.configure(rawOf(cfg)[pollspec.Key])
	}

	extended.Validate = func(ctx context.Context, cfg Config) error {
		if !polls(cfg) {
			return source.Validate(ctx, cfg)
		}
		s, err := configure(cfg)
		if err != nil {
			return err
		}
		return s.validate(ctx)
	}
	extended.Open = func(ctx context.Context, cfg Config, host connectapi.SourceContext) (connectapi.SourceTask, error) {
		if !polls(cfg) {
			return source.Open(ctx, cfg, host)
		}
		s, err := configure(cfg)
		if err != nil {
			return nil, err
		}
		return s.start(ctx, host)
	}
	extended.OpenScanner = func(ctx context.Context, cfg Config) (connectapi.Scanner, error) {
		if !polls(cfg) {
			return source.OpenScanner(ctx, cfg)
		}
		s, err := configure(cfg)
		if err != nil {
			return nil, err
		}
		return cdc.WithPlans(s.Settings.NewSession(s.openRanges, nil), s.openPlanner), nil
	}

	// Polling keeps nothing in the source.
	if source.Delete != nil {
		extended.Delete = func(ctx context.Context, cfg Config, committed []connectapi.Position) error {
			if polls(cfg) {
				return nil
			}
			return source.Delete(ctx, cfg, committed)
		}
	}
	if source.AlterOffsets != nil {
		extended.AlterOffsets = func(ctx context.Context, cfg Config, to []connectapi.Position, dryRun bool) (bool, error) {
			if polls(cfg) {
				return true, nil
			}
			return source.AlterOffsets(ctx, cfg, to, dryRun)
		}
	}
	return extended
}
