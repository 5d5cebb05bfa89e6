// Package selector compiles the filters of RocketMQ's consumers: lists of tags, and conditions in SQL92.
//
// A condition has RocketMQ's grammar, and besides that LIKE, arithmetic, ranges of strings, and names with dots or in
// double quotes. Keywords may be in any case, names may not.
//
//	condition  = and { OR and }
//	and        = not { AND not }
//	not        = NOT not | predicate
//	predicate  = sum [ ( "=" | "<>" | "<" | "<=" | ">" | ">=" ) sum | IS [ NOT ] NULL | [ NOT ] test ]
//	test       = BETWEEN sum AND sum | IN "(" string { "," string } ")" | LIKE string [ ESCAPE string ]
//	           | ( CONTAINS | STARTSWITH | ENDSWITH ) string
//	sum        = product { ( "+" | "-" ) product }
//	product    = factor { ( "*" | "/" ) factor }
//	factor     = ( "+" | "-" ) factor | name | string | number | TRUE | FALSE | NULL | "(" condition ")"
//
// All properties are strings. One that meets a number or a boolean is read as such. If that fails, or if the property is
// missing, the result is unknown, as NULL is in SQL: it stays so under NOT, and does not match.
//
// A compiled filter is a tree of functions (parser.go) over values (value.go). It copies nothing out of the record.
package selector
