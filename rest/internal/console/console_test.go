package console

import (
	"regexp"
	"strings"
	"testing"
)

// A build gives the script a new name, which is easily left out of a commit.
func TestThePageNamesOnlyFilesThatExist(t *testing.T) {
	page, _ := dist.ReadFile("dist/index.html")
	names := regexp.MustCompile(`assets/[^"]+`).FindAllString(string(page), -1)

	for _, name := range names {
		if _, err := dist.ReadFile("dist/" + name); err != nil {
			t.Error(err)
		}
	}
	if len(names) < 2 {
		t.Errorf("the page names only %v", names)
	}
}

func TestTheFirstLoadIsSmall(t *testing.T) {
	size := 0
	for name, f := range files() {
		if !strings.HasPrefix(name, "assets/chinese-") { // it is only loaded for that language
			size += len(f.compressed)
		}
	}

	if t.Logf("%d bytes", size); size < 10<<10 || size > 90<<10 {
		t.Errorf("the first load has %d bytes, and should have less than 90 KiB", size)
	}
}
