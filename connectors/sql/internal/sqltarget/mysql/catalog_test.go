package mysql

import (
	"strings"
	"testing"
)

func TestLackedPrivilegesAreReadFromGrants(t *testing.T) {
	all := strings.Join(wayBackPrivileges, " ")
	for grant, want := range map[string]string{
		"ALL PRIVILEGES ON *.*":                "",
		"ALL PRIVILEGES ON `my\\_shop`.*":      "",
		"ALL PRIVILEGES ON `my%`.*":            "",
		"ALL PRIVILEGES ON `my`.*":             all,
		"ALL PRIVILEGES ON `my_shop`.`orders`": all,
		"SELECT, INSERT, UPDATE, DELETE, CREATE VIEW, ALTER, DROP, EVENT ON `my_shop`.*": "CREATE TRIGGER",
	} {
		lacked := lackedPrivileges([]string{"GRANT USAGE ON *.* TO `app`@`%`", "GRANT " + grant + " TO `app`@`%`"}, "my_shop")

		if got := strings.Join(lacked, " "); got != want {
			t.Errorf("%s lacks %q, want %q", grant, got, want)
		}
	}
}
