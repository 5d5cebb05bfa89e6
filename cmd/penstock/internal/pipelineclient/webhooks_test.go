package pipelineclient

import (
	"testing"

	"github.com/penstockio/penstock/rest/api"
)

func TestWebhooksOfOneHostKeepTheirNamesOrAreRefused(t *testing.T) {
	const host = "webhook+https://example.com/"
	stored := map[string]api.PipelineTarget{"webhook": {URL: host + "[hidden]"}, "webhook2": {URL: host + "[hidden]"}}

	targets, err := nameTargets([]string{host + "a", host + "b"}, stored)
	if err != nil || targets["webhook"].URL != host+"a" || targets["webhook2"].URL != host+"b" {
		t.Errorf("got %v, %v", targets, err)
	}
	for _, urls := range [][]string{{host + "b"}, {host + "new", host + "a", host + "b"}} {
		if targets, err := nameTargets(urls, stored); err == nil {
			t.Errorf("%v are named %v", urls, targets)
		}
	}
}
