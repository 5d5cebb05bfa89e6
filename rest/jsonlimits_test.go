package rest

import "testing"

func TestOnlyKeysWithTwoMeaningsAreRefused(t *testing.T) {
	for body, isRefused := range map[string]bool{
		`{"a":"x","b":{"a":"y"},"a":"x"}`:     false,
		`{"a":1,"a":1,"b":null,"b":null}`:     false,
		`{"_comment":"x","_comment":"y"}`:     false,
		`{"a":"x","a":"y"}`:                   true,
		`{"a":1,"a":"1"}`:                     true,
		`{"a":null,"a":"x"}`:                  true,
		`{"config":{"a":1},"config":{"a":2}}`: true,
		`[{"a":["a","a"],"a":[]}]`:            true,
	} {
		if _, err := checkJSONLimits([]byte(body)); (err != nil) != isRefused {
			t.Errorf("%s: the error is %v", body, err)
		}
	}
}
