package console

import "testing"

func TestAllFilesTogetherAreSmall(t *testing.T) {
	size := 0
	for _, f := range files() {
		size += len(f.compressed)
	}

	if t.Logf("%d bytes", size); size < 10<<10 || size > 90<<10 {
		t.Errorf("the first load has %d bytes, and should have less than 90 KiB", size)
	}
}
