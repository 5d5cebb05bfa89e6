package installation

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestPluginsListsEachCommand(t *testing.T) {
	var listed []string
	for _, p := range Plugins {
		listed = append(listed, "../../"+MainFolder(p.Name))
	}

	commands, _ := filepath.Glob("../../connectors/cmd/*")
	ofOwnModules, _ := filepath.Glob("../../connectors/*/cmd/*")
	commands = append(commands, ofOwnModules...)

	if slices.Sort(listed); !slices.Equal(listed, commands) {
		t.Errorf("Plugins lists %v, but the commands are %v", listed, commands)
	}
}

func TestTheCommandForAURLDependsOnItsRole(t *testing.T) {
	for _, c := range []struct{ role, scheme, want string }{
		{"source", "mysql", "penstock plugin install mysql"},
		{"sink", "mysql", "penstock plugin install jdbc"},
		{"source", "iceberg", ""},
	} {
		if got := CommandForScheme(c.role, c.scheme); got != c.want {
			t.Errorf("%s %s: got %q, want %q", c.role, c.scheme, got, c.want)
		}
	}
}

func TestAProgramInACloneNamesTheTargetOfMake(t *testing.T) {
	if got := commandIn("../../bin", "iceberg"); got != "make build-plugin-iceberg" {
		t.Errorf("the command is %q", got)
	}
}

func TestEachSchemeHasOneSystemWhosePluginsAreBundled(t *testing.T) {
	isBundled := func(name string) bool {
		return name == "" || slices.ContainsFunc(Plugins, func(p Plugin) bool { return p.Name == name })
	}

	for _, system := range Systems {
		if system.Source+system.Target == "" || !isBundled(system.Source) || !isBundled(system.Target) {
			t.Errorf("%s has the plugins %q and %q", system.Name, system.Source, system.Target)
		}
		for _, scheme := range system.Schemes {
			if SystemOf(scheme) != system || FamilyOf(scheme) != system {
				t.Errorf("%s leads to %q and %q, want %q", scheme, SystemOf(scheme).Name, FamilyOf(scheme).Name, system.Name)
			}
		}
	}
}

func TestAnUnknownSchemeIsNamedByItsFirstPart(t *testing.T) {
	for scheme, want := range map[string]string{"clickhouse": "ClickHouse", "iceberg+ftp": "Iceberg", "acme+https": "acme"} {
		if family, system := FamilyOf(scheme).Name, SystemOf(scheme).Name; family != want || system != "" {
			t.Errorf("%s has the family %q and the system %q", scheme, family, system)
		}
	}
}
