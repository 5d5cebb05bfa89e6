package objects

import (
	"strings"
	"testing"
)

func TestTheGrantsTellWhichObjectsTheServerHides(t *testing.T) {
	for grant, want := range map[string]string{
		"SELECT, EVENT, TRIGGER, LOAD FROM S3, SELECT INTO S3 ON *.*": "",
		"ALL PRIVILEGES ON *.*":               "",
		"ALL PRIVILEGES ON `my\\_%`.*":        "",
		"ALL PRIVILEGES ON `m\\_%`.*":         "routines triggers events",
		"SELECT, REPLICATION SLAVE ON *.*":    "triggers events",
		"SELECT, TRIGGER ON `my_shop`.*":      "routines events",
		"TRIGGER ON `my_shop`.`single_table`": "routines triggers events",
	} {
		kinds, _ := findUnseen([]string{"GRANT " + grant + " TO `cdc`@`%`"}, "my_shop")
		if got := strings.Join(kinds, " "); got != want {
			t.Errorf("with %s, the server hides %q, want %q", grant, got, want)
		}
	}
}
