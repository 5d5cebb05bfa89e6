package installation

import (
	"runtime/debug"
	"testing"
)

func TestTheVersionComesFromTheBuild(t *testing.T) {
	const pseudo = "v0.0.0-20261229211515-e132b696aaaa"
	fromGit := []debug.BuildSetting{{Key: "vcs.revision", Value: "abc"}}

	for name, c := range map[string]struct {
		info            debug.BuildInfo
		version, commit string // from make
		want            Build
	}{
		"go install of a tag": {
			info: debug.BuildInfo{Main: debug.Module{Version: "v1.2.3", Sum: "h1:x"}},
			want: Build{"v1.2.3", "unknown", "v1.2.3", true},
		},
		"go install of a commit": {
			info: debug.BuildInfo{Main: debug.Module{Version: pseudo, Sum: "h1:x"}},
			want: Build{pseudo, "e132b696aaaa", pseudo, true},
		},
		"go build in a clone": {
			info: debug.BuildInfo{Main: debug.Module{Version: "v1.2.3+dirty"}, Settings: fromGit},
			want: Build{"v1.2.3+dirty", "abc", "abc", false},
		},
		"make": {
			info:    debug.BuildInfo{Main: debug.Module{Version: "(devel)"}},
			version: "v1.2.3-4-gdef", commit: "def",
			want: Build{"v1.2.3-4-gdef", "def", "def", false},
		},
		"nothing": {want: Build{"dev", "unknown", "", false}},
	} {
		if got := buildOf(&c.info, c.version, c.commit); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
