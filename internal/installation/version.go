package installation

import (
	"cmp"
	"regexp"
	"runtime/debug"
	"strings"
)

// Module is the path of Penstock's main module.
const Module = "github.com/penstockio/penstock"

// Build identifies the source code of a program.
type Build struct {
	Version string // "dev" if it is not known
	Commit  string // "unknown" if it is not known

	// Query is the version or the commit by which Go can download the code, or "".
	Query string

	// IsDownloaded reports whether Go has downloaded the code, as for go install with a version.
	IsDownloaded bool
}

// Stamp has the version and the commit that make has passed to the linker. Package main sets it before anything else runs.
var Stamp struct{ Version, Commit string }

// This returns the build of this program.
func This() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return buildOf(info, Stamp.Version, Stamp.Commit)
}

// pseudoVersion matches the version that Go gives to a commit without a tag. Its group is the commit.
var pseudoVersion = regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})$`)

func commitOf(version string) string {
	if match := pseudoVersion.FindStringSubmatch(version); match != nil {
		return match[1]
	}
	return ""
}

func buildOf(info *debug.BuildInfo, stampedVersion, commit string) Build {
	version := strings.TrimPrefix(info.Main.Version, "(devel)")
	for _, setting := range info.Settings {
		if setting.Key == "vcs.revision" {
			commit = cmp.Or(commit, setting.Value)
		}
	}

	return Build{
		Version:      cmp.Or(stampedVersion, version, "dev"),
		Commit:       cmp.Or(commit, commitOf(version), "unknown"),
		Query:        cmp.Or(commit, version),
		IsDownloaded: info.Main.Sum != "",
	}
}
