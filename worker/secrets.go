package worker

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/penstockio/penstock/runtime/providers"
)

// newResolver returns what resolves the configurations of connectors. A server without secrets.key.file makes its own key.
func newResolver(cfg Config, opts Options) (r providers.Resolver, err error) {
	r.Access = opts.Access
	if r.Providers, err = providers.New(cfg.Properties); err != nil {
		return r, err
	}

	keyFile := cfg.KeyFile
	r.PrivatePaths = append(r.PrivatePaths, opts.BackupDirs...)
	if opts.DataDir != "" {
		r.PrivatePaths = append(r.PrivatePaths, opts.DataDir)
	}
	if opts.RemoteState != nil {
		r.Keyring = opts.RemoteState.Keyring
	} else if keyFile == "" && opts.DataDir != "" {
		keyFile = filepath.Join(opts.DataDir, "keys", "secrets.key")
		if err := providers.EnsureKeyFile(keyFile); err != nil {
			return r, fmt.Errorf("making the key for secrets: %w", err)
		}
	}

	if keyFile != "" {
		r.PrivatePaths = append(r.PrivatePaths, keyFile)
		r.Keyring, err = providers.ReadKeyring(keyFile)
	}
	r.Keyring = r.Keyring.With(r.Providers)
	return r, err
}

// renewTokens keeps the tokens of providers alive until the result is called.
func (w *Worker) renewTokens(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var renewal sync.WaitGroup
	renewal.Go(func() { w.secrets.Providers.Run(ctx, w.log) })

	return func() {
		cancel()
		renewal.Wait()
	}
}
