package lake

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/export"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// replicaTarget returns the target of a pipeline or a copy, and the function that validates it. It adjusts the engine's settings
// in cfg to that target, and connects to nothing.
func replicaTarget(cfg *Config) (_ replica.Target, check func(context.Context) error, _ error) {
	if err := cfg.UseTypes(cfg.Types, columntypes.LakeDigits); err != nil {
		return nil, nil, err
	}

	if cfg.Export != "" {
		target, check, err := exportTarget(*cfg)
		cfg.Adopted = []string{"*"} // the target decides which files it replaces
		return target, check, err
	}

	target, check, err := historyTarget(*cfg)
	cfg.Mode = replica.History
	return target, check, err
}

func exportTarget(cfg Config) (_ replica.Target, check func(context.Context) error, _ error) {
	target := &export.Target{Replaces: len(cfg.Adopted) > 0, Version: Version}
	err := json.Unmarshal([]byte(cfg.Export), &target.Export)
	if err != nil || cfg.Copy == "" || strings.Contains(target.File, "/") {
		return nil, nil, connectapi.ConfigErrorf(copies.ExportKey, "only penstock copy writes plain files; remove this setting")
	}

	c := config.Of(cfg)
	l, err := c.Destination()
	if err != nil {
		return nil, nil, err
	}
	if l.Folder != "" { // the command has shown that it is writable, by making the work folder
		target.Place = export.Folder(l.Folder)
		return target, func(context.Context) error { return nil }, nil
	}

	remote, err := cloud.New(c, l)
	if err := errors.Join(c.CheckCredentials(), err); err != nil {
		return nil, nil, err
	}
	target.Place = export.Bucket{Connection: remote.Connection}
	return target, func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, bucketCheckTimeout)
		defer cancel()
		return remote.CheckBucket(ctx)
	}, nil
}
