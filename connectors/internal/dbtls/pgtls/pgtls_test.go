package pgtls

import (
	"errors"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestAURLWithAnAuthorityHasNoUnverifiedWayToConnect(t *testing.T) {
	t.Setenv("PGSSLMODE", "")
	cfg, _, err := ParseURL("postgres://u@db/shop?sslrootcert=" + testenv.NewAuthority(t).File)
	if err != nil {
		t.Fatal(err)
	}

	if config := cfg.TLSConfig; len(cfg.Fallbacks) > 0 || config.InsecureSkipVerify && config.VerifyPeerCertificate == nil {
		t.Errorf("got %+v, and %d other ways", config, len(cfg.Fallbacks))
	}
}

func TestOnlyAVerifiedServerIsAskedAgainForAClearPassword(t *testing.T) {
	t.Setenv("PGSSLMODE", "")
	cfg, policy, err := ParseURL("postgres://u@a,b/shop")
	if err != nil {
		t.Fatal(err)
	}

	err = LogIn(policy, &cfg.Config, func() error {
		if cfg.RequireAuth == "!password" {
			return errors.New("server requested password authentication")
		}
		return nil
	})

	if err != nil || len(cfg.Fallbacks) != 1 {
		t.Fatalf("got %v, and %d other ways", err, len(cfg.Fallbacks))
	}
	first, second := cfg.TLSConfig, cfg.Fallbacks[0].TLSConfig
	if first.InsecureSkipVerify || second.InsecureSkipVerify || first.ServerName != "a" || second.ServerName != "b" {
		t.Errorf("got %+v and %+v", first, second)
	}
}
