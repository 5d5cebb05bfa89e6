package protobuf

import (
	"strings"
	"testing"
)

func TestLimitsHoldInAllPartsOfAFile(t *testing.T) {
	closing, deep := strings.Repeat(")", 1000), "\noption a="+strings.Repeat("{a", 1000)
	long := strings.Repeat("S", 9900)
	for text, want := range map[string]string{
		"//" + closing + deep:                                "braces",
		"/*/" + closing + "*/" + deep:                        "braces",
		`option b="\"` + closing + `";` + deep:               "braces",
		"option a=" + strings.Repeat("{b:'}' /*}*/ a", 1000): "braces",
		"message M{extensions " + strings.Repeat("1,", 3000) + "2[" + strings.Repeat("a=1,", 3000) + "a=1];}": "too many ranges",
		"message M{extensions " + strings.Repeat("1,", 3000) + `2[a="` + long + `"];}`:                        "too many ranges",
		"service " + long + "{}":                                "full name",
		"message M{} service S{rpc " + long + "(M)returns(M);}": "full name",
		"message M{oneof " + long + "{int32 a=1;}}":             "full name",
	} {
		if _, err := Parse(text, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: got %v, want an error with %q", text, err, want)
		}
	}
}

func TestUnusualFilesAreValid(t *testing.T) {
	for _, text := range []string{"service S {}", "enum E { A = 0; }", "message M {} //" + strings.Repeat("<", 300)} {
		s, err := Parse(`syntax = "proto3";`+text, nil)
		if err == nil {
			err = s.Validate()
		}
		if err != nil {
			t.Errorf("%.40s: %v", text, err)
		}
	}
}
