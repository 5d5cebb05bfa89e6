// Package migrationtest makes random migrations that give the values of a hidden column another name.
package migrationtest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Migrations are the ways in which the values of a hidden column get another name. They are for a table with the columns id,
// name, email and note, of which email is hidden. Each statement is "add COLUMN", "drop COLUMN", "rename FROM TO",
// "copy FROM TO", "convert FROM TO" or "move FROM TO". The values end up in the column NEW.
var Migrations = []string{
	"rename email NEW",
	"rename email NEW, add email",
	"rename email old, add email, copy old email, drop old, rename email NEW",
	"add NEW, copy email NEW, drop email",
	"add temp, copy email temp, drop email, rename temp NEW",
	"add temp, copy email temp, drop email, rename temp email, rename email NEW",
	"add temp, convert email temp, rename temp NEW",
	"add temp, move email temp, rename temp NEW",
}

// RandomMigration returns the statements of one of the [Migrations], with random changes of other columns between them. With
// hasList, the table's rule lists id and name, and the values take the place of name.
func RandomMigration(random *rand.Rand, index int, hasList bool) []string {
	text := strings.ReplaceAll(Migrations[index], "NEW", "contact")
	if hasList {
		// A copy straight into a listed column is no doubt, since its user has asked for that column.
		text = strings.Replace(Migrations[index], "add NEW, copy email NEW, drop email", "rename note x, rename email NEW", 1)
		if !strings.Contains(text, "rename email") && !strings.Contains(text, "drop email") {
			text = "rename note x, rename email NEW" // a list names NEW, so only a rename is in doubt
		}
		text = []string{"drop name, ", "rename name former, "}[random.IntN(2)] + strings.ReplaceAll(text, "NEW", "name")
	}

	statements := strings.Split(text, ", ")
	for i := range random.IntN(3) {
		other := fmt.Sprint("other", i)
		changes := []string{"add " + other, "rename " + other + " " + other + "b", "drop " + other + "b"}

		at := 0
		for _, change := range changes[:1+random.IntN(len(changes))] {
			at += random.IntN(len(statements) - at + 1)
			statements = slices.Insert(statements, at, change)
			at++
		}
	}
	return statements
}
