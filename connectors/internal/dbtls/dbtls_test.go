package dbtls

import (
	"slices"
	"testing"
)

func TestAttemptsWithAServerThatAsksForAClearPassword(t *testing.T) {
	remote, guarded := []string{"localhost", "db"}, Attempt{Mode: Preferred, WithholdsClearPassword: true}
	for name, c := range map[string]struct {
		policy Policy
		want   []Attempt
	}{
		"default":             {Policy{Mode: Preferred, Hosts: remote}, []Attempt{guarded, {Mode: VerifyName}}},
		"loopback":            {Policy{Mode: Preferred, Hosts: []string{"::1", "127.0.0.1"}}, []Attempt{{Mode: Preferred}}},
		"named mode":          {Policy{Mode: Preferred, IsModeNamed: true, Hosts: remote}, []Attempt{{Mode: Preferred}}},
		"authority":           {Policy{Mode: Required, IsModeNamed: true, HasAuthority: true}, []Attempt{{Mode: VerifyCA}}},
		"authority, no TLS":   {Policy{Mode: Disabled, IsModeNamed: true, HasAuthority: true}, []Attempt{{Mode: Disabled}}},
		"token":               {Policy{Mode: Preferred, UsesToken: true, Hosts: []string{"localhost"}}, []Attempt{{Mode: VerifyName}}},
		"token and authority": {Policy{Mode: Preferred, UsesToken: true, HasAuthority: true}, []Attempt{{Mode: VerifyName}}},
		"token, named mode":   {Policy{Mode: Preferred, IsModeNamed: true, UsesToken: true}, []Attempt{{Mode: Required}}},
	} {
		var got []Attempt
		err := c.policy.LogIn(func(a Attempt) error {
			got = append(got, a)
			if a.WithholdsClearPassword {
				return ErrClearPassword
			}
			return nil
		})

		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v and the error %v, want %v", name, got, err, c.want)
		}
	}
}
