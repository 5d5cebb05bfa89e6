package service

import (
	"errors"
	"testing"
)

func TestRemovingATagIsRefusedOnlyIfNoTargetHasIt(t *testing.T) {
	if err := checkRemoval(map[string]int{"a": 0, "b": 2}); err != nil {
		t.Errorf("a tag of one target gives %v", err)
	}

	err := checkRemoval(map[string]int{"a": 0, "b": 0})
	if _, isRefused := errors.AsType[refusedError](err); !isRefused {
		t.Errorf("an unknown tag gives %v", err)
	}
}
